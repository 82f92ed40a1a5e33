//! Writes the tables that say which shortcuts and which commands support which features, from the
//! code.

use dedalus::program::environment::EnvironmentKeyword;
use dedalus::program::feature::SupportsFeature;
use dedalus::program::unsupported::{Construct, Unsupported};
use dedalus::program::{Feature, unsupported};
use support::command::{directory, file_argument, watershed};
use support::golden::compare;
use support::repository::{read_text, root};
use support::seeds;
use verify::{Plan, simplify};

const HEADER: &str = "| Shortcut | Kind | Off if the program has |\n|---|---|---|\n";

fn name(feature: Feature) -> &'static str {
    match feature {
        Feature::Serial => "`serial`",
        Feature::Fifo => "`fifo`",
        Feature::Drift => "`drift`",
        Feature::Omissions => "omissions",
        Feature::Crashes => "crashes",
        Feature::Restarts => "restarts",
        Feature::Duplications => "duplications",
        Feature::Outcome => "outputs to compare",
        Feature::Choice => "`choice`",
        Feature::LocalNever => "`never` at one node",
        Feature::GlobalNever => "`never` across nodes",
        Feature::Finally => "`finally`",
        Feature::Lattices => "tuples, sets, maps or lattices",
        Feature::Timers => "`timer`",
        Feature::Timely => "`timely`",
        Feature::Inputs => "`may`",
        Feature::SortedSends => "`fifo … by`",
        Feature::Causal => "`causal`",
        Feature::Durations => "`timer a < b`",
        Feature::Must => "`must`",
        Feature::History => "`history`",
        Feature::SeenCrashes => "`crashed` in `never` or history",
        Feature::Reachable => "`reachable`",
        Feature::Connections => "`connection`",
        Feature::Disconnects => "disconnects",
        Feature::CrashNotices => "crashes with `connection`",
    }
}

fn row(shortcut: &str, kind: &str, supports: SupportsFeature) -> String {
    let off: Vec<&str> = Feature::ALL
        .iter()
        .filter(|&&feature| !supports(feature))
        .map(|&feature| name(feature))
        .collect();
    format!(
        "| {shortcut} | {kind} | {} |\n",
        if off.is_empty() { "(always on)".to_string() } else { off.join(", ") }
    )
}

#[test]
fn the_book_says_which_features_each_shortcut_supports() {
    let mut seen = std::collections::BTreeSet::new();
    let jobs = Plan::PROVE
        .shares
        .iter()
        .chain(Plan::CHECK.shares)
        .chain(Plan::EXPLORE.shares)
        .map(|row| row.0);
    // A job that is never off needs no row, so adding one does not change the book.
    let jobs = jobs.filter(|job| !Feature::ALL.iter().all(|&feature| (job.supports)(feature)));
    let table: String = (jobs
        .filter(|job| seen.insert(job.name))
        .map(|job| row(job.name, "job", job.supports)))
    .chain(simplify::SUPPORT.iter().map(|&(name, supports)| row(name, "simplification", supports)))
    .chain(
        explorer::reduction::SUPPORT
            .iter()
            .map(|&(name, supports)| row(name, "reduction", supports)),
    )
    .collect();
    write_table("docs/methods.md", HEADER, &table);
}

fn write_table(page: &str, header: &str, table: &str) {
    let page = root().join(page);
    let written = read_text(&page);
    let (before, rest) = written.split_once(header).expect("a table");
    let after = rest.find("\n\n").map_or("", |end| &rest[end + 1..]);
    compare(&page, &written, &format!("{before}{header}{table}{after}"))
        .unwrap_or_else(|wrong| panic!("{wrong}"));
}

/// The lists of all commands and options that have one. The others support every construct.
const ALL: [&Unsupported; 6] = [
    &unsupported::ROUNDS,
    &unsupported::COORDINATE,
    &unsupported::RECLAIM,
    &blazes::flow::question::UNSUPPORTED,
    &unsupported::STRATIFIED,
    &drive::question::UNSUPPORTED,
];

#[test]
fn the_interface_lists_each_gap_with_its_reason() {
    let rows = ALL.iter().flat_map(|gap| {
        gap.constructs.iter().map(|(constructs, code, reason)| {
            let names =
                Vec::from_iter(constructs.iter().map(|construct| construct.name())).join(", ");
            format!("| {} | {names} | {} | {reason} |\n", gap.subject, code.0)
        })
    });
    let header = "| Command or option | Refuses | Error | Reason |\n|---|---|---|---|\n";
    write_table("docs/interface.md", header, &rows.collect::<String>());
}

/// Each construct, with rules that use it. `None` is for lattices, which all commands support.
const USES: [(Option<Construct>, &str); 11] = [
    (Some(unsupported::CONNECTION), "connection a, b;"),
    (
        Some(Construct::Word(EnvironmentKeyword::Timer)),
        "timer t; t()@async :- go(_); got(9) :- t();",
    ),
    (Some(Construct::Word(EnvironmentKeyword::May)), "may 1 more(2) :- got(1); got(X) :- more(X);"),
    (Some(Construct::Word(EnvironmentKeyword::Must)), "must more(2) :- got(1); got(X) :- more(X);"),
    (
        Some(Construct::Word(EnvironmentKeyword::History)),
        "history was; was(X) :- got(#b, X); never odd; odd() :- was(7);",
    ),
    (Some(Construct::Word(EnvironmentKeyword::Reachable)), "reachable got;"),
    (Some(Construct::Word(EnvironmentKeyword::Restarted)), "got(8) :- restarted();"),
    (
        Some(Construct::Word(EnvironmentKeyword::Crashed)),
        "never odd; odd() :- got(#b, 7), crashed(#a);",
    ),
    (None, "lattice top(V: max); top(X) :- got(X);"),
    (Some(Construct::Serial), "serial;"),
    (Some(Construct::Drift), "drift 2;"),
];

#[test]
fn each_command_refuses_exactly_its_gaps() {
    let commands: &[(&str, &str, &[&Unsupported])] = &[
        ("check P", "", &[]),
        ("explore P", "", &[]),
        ("prove P", "", &[]),
        ("run P", "", &[]),
        ("replay P --schedule a", "", &[]),
        ("classify P", "", &[]),
        ("coordinate P", "", &[&unsupported::COORDINATE]),
        ("conform P LOG", "", &[]),
        ("faults P", "", &[&unsupported::ROUNDS]),
        ("reclaim P", "", &[&unsupported::RECLAIM]),
        ("drive P --runs 5 -- sh ADAPTER", "", &[&drive::question::UNSUPPORTED]),
        ("equiv P -- P", "", &[]),
        ("flow GRAPH", "", &[&blazes::flow::question::UNSUPPORTED]),
        ("run P --semantics stratified", "", &[&unsupported::STRATIFIED]),
        ("check P", "go(#a, ?v)@1;", &[]),
    ];
    let directory = directory();
    let written = |name, text: &str| file_argument(directory.path(), name, text);
    let (log, graph) =
        (written("log", r#"{"node": "a"}"#), written("g.yaml", "program: p.ded\ncomponents: {}\n"));
    let adapter = written(
        "adapter.sh",
        r#"while read line; do echo '{"state": {"got": []}, "timers": []}'; done"#,
    );
    let mut wrong = Vec::new();
    for (number, (construct, rules)) in USES.into_iter().enumerate() {
        let available =
            commands.iter().filter(|(_, facts, _)| cfg!(feature = "z3") || facts.is_empty());
        // The sample has every second pair of a construct and a command.
        for (line, facts, gaps) in seeds::sample(available.skip(seeds::size(number % 2, 0)), 2) {
            let base = "nodes a, b; keep got; go(#a, 1)@1; got(#b, X)@async :- go(X);";
            let specified = if line.starts_with("faults") {
                "pre(#b, X) :- got(#b, X); post(#b, X) :- got(#b, X);"
            } else {
                "output got;"
            };
            let program = written("p.ded", &format!("{base} {rules} {facts} {specified}"));
            let line = line
                .replace("GRAPH", &graph)
                .replace("LOG", &log)
                .replace("ADAPTER", &adapter)
                .replace(" P", &format!(" {program}"));
            let output = watershed(&Vec::from_iter(line.split(' ')));
            let mut lacks = gaps.iter().flat_map(|gap| gap.constructs);
            let is_right = match lacks
                .find(|(constructs, ..)| constructs.iter().any(|&one| Some(one) == construct))
            {
                Some((_, _, reason)) => output.code == Some(2) && output.stderr.contains(reason),
                // The graph has no components, and the stratified model needs a program in
                // DedalusS.
                None if line.starts_with("flow") || line.contains("stratified") => {
                    !output.stderr.contains("support")
                }
                None => matches!(output.code, Some(0 | 1 | 3)),
            };
            wrong.extend((!is_right).then(|| format!("{line} with {rules}: {}", output.stderr)));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_book_lists_all_options_and_codes() {
    let cell = |text: &str| text.replace('|', "\\|");
    let tool = cli::commands::command();
    let mut options = std::collections::BTreeMap::<_, Vec<&str>>::new();
    for command in tool.get_subcommands() {
        for option in command
            .get_arguments()
            .filter(|option| !option.is_hide_set() && option.get_id() != "help")
        {
            let value = option.get_value_names().filter(|_| option.get_action().takes_values());
            let value = value.map_or(String::new(), |names| format!(" {}", names[0]));
            let described = option.get_long().zip(option.get_help());
            let key = described
                .map(|(long, help)| (cell(&format!("--{long}{value}")), cell(&help.to_string())));
            key.into_iter()
                .for_each(|key| options.entry(key).or_default().push(command.get_name()));
        }
    }
    let row = |((option, help), commands): ((String, String), Vec<&str>)| {
        let is_global = commands.contains(&"man") && commands.contains(&"check");
        format!(
            "| `{option}` | {help} | {} |\n",
            if is_global { "all".to_string() } else { commands.join(", ") }
        )
    };
    let page = "docs/reference.md";
    write_table(
        page,
        "| Option | Meaning | Commands |\n|---|---|---|\n",
        &options.into_iter().map(row).collect::<String>(),
    );
    watershed::codes::register_all();
    let mut codes = Vec::from_iter(
        watershed::codes::table()
            .map(|entry| format!("| {} | {} |\n", entry.code.0, cell(entry.title))),
    );
    codes.sort_unstable();
    write_table(page, "| Code | Meaning |\n|---|---|\n", &codes.concat());
}
