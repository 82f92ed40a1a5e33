//! Scans the output of the commands for the names of relations that shorthands generate.

use support::command::{directory, file_argument, watershed};
use support::load::Source;

/// A program with all shorthands.
const WITH_ENVIRONMENT: &str = "
    nodes replica[2];
    serial;
    output entry, done, known;
    converge entry among replica;
    table entry(-> time, value);
    timer retry;
    keep acked, done, known, hello;
    key acked(P, _);
    entry(#N, 0, none)@1 :- replica(N);
    peer(#N, P) :- replica(#N, P), P != N;
    may 2 put(V) :- V in {red, blue};
    must flush() :- done(), entry(1, _);
    entry(time: 1, value: V)@next :- put(V);
    update(#P, self, V)@async :- put(V), peer(P);
    retry()@async :- put(_);
    delete retry()@next :- ack(_);
    delete entry()@next :- flush();
    entry(2, V)@next :- update(_, V), entry(_, _);
    once ack(#P, self)@async :- update(P, _);
    acked(P, 1) :- ack(P);
    done() :- retry(), forall (peer(P) => acked(P, N), N > 0);
    known({P for acked(P, _)}) :- retry();
    once hello(#P)@async :- peer(P), notin done();
    never early;
    early() :- ack(#N, _), entry(#N, 2, _), done(#M), M != N;
";

/// A program with the shorthands that synchronous rounds and `flow` support.
const WITH_EVENTS: &str = "
    nodes a, b;
    output entry, done, known;
    table entry(-> value);
    keep acked, done, known;
    key acked(P, _);
    peer(#a, b); put(#a, red)@1; put(#a, blue)@2;
    once update(#P, self, V)@async :- put(V), peer(P);
    entry(V)@next :- update(_, V);
    once ack(#P, self)@async :- update(P, _);
    acked(P, 1) :- ack(P);
    done() :- peer(_), forall (peer(P) => acked(P, N), N > 0);
    known({P for acked(P, _)}) :- put(_);
";

/// The components of [`WITH_EVENTS`].
const COMPONENTS: &str = "
program: program.ded
components:
  Client: {rules: [update, acked, done, known]}
  Server: {rules: [entry, ack]}
";

/// Runs each command in each of its formats, in which `FILE` stands for the program, and `YAML` for
/// a description of its components.
fn scan(text: &str, commands: &[(&str, &str)]) {
    let directory = directory();
    let path = file_argument(directory.path(), "program.ded", text);
    let description = file_argument(directory.path(), "flow.yaml", COMPONENTS);
    let (program, _) = Source::text(text).analyzed();

    for (command, formats) in commands {
        let words = command.split(' ').map(|word| match word {
            "FILE" => &path,
            "YAML" => &description,
            _ => word,
        });
        for format in formats.split(' ') {
            let mut arguments = Vec::from_iter(words.clone());
            arguments.splice(1..1, ["--format", format]);
            let output = watershed(&arguments);
            assert!(matches!(output.code, Some(0 | 1 | 3)), "{command}: {output:?}");

            for line in output.stdout.lines().chain(output.stderr.lines()) {
                for helper in program.helpers() {
                    let name = &program.relation(helper).name;
                    assert!(!mentions(line, name), "`{name}` in {command}, {format}: {line}");
                }
            }
        }
    }
}

/// Schedules and assumptions quote the rule `may put`, which looks like the name of its helper.
fn mentions(line: &str, name: &str) -> bool {
    let is_syntax =
        |rest: &str| name.contains(' ') && (rest.starts_with('(') || rest.starts_with(" applies"));
    line.split(name).skip(1).any(|rest| !is_syntax(rest))
}

#[test]
#[ignore = "slow"]
fn no_answer_names_a_generated_relation() {
    let commands = [
        ("classify FILE", "text"),
        ("classify FILE -v", "text json dot html"),
        ("check FILE -v --all --max-states 2000", "text json sarif html svg itf"),
        ("check FILE -v --max-states 3", "text json"),
        ("explore FILE -v --max-states 2000", "text json"),
        ("prove FILE -v --max-states 2000", "text json"),
        ("run FILE -v --seed 1", "text json html itf"),
        ("faults FILE -v --max-states 2000", "text json"),
        ("coordinate FILE -v --only declarations --restarts 1 --max-states 2000", "text json"),
        ("equiv --max-states 2000 FILE -- FILE", "text"),
        ("reclaim FILE --max-states 2000 --compare hello,done,known", "text json"),
    ];
    scan(WITH_ENVIRONMENT, &commands);
    scan(&format!("{WITH_EVENTS} hello() :- done();"), &commands);
}

#[test]
fn no_explanation_names_a_generated_relation() {
    let commands = [
        ("check FILE --why --all", "text json"),
        ("flow YAML -v --max-states 2000", "text json dot"),
    ];
    scan(WITH_EVENTS, &commands);

    let specified = format!("{WITH_EVENTS} pre(#N) :- peer(#N, _); post(#N) :- done(#N);");
    scan(&specified, &[("faults FILE -v --eot 5 --eff 3 --why post(#a)", "text json html itf")]);
}
