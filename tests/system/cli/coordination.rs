//! Tests `watershed coordinate`: its programs are confluent, and its JSON objects and exit codes
//! are as documented.

use support::command::{corpus, directory, file_argument, path_argument, watershed};
use support::repository::read_text;
use support::seeds;

#[test]
fn printed_programs_are_confluent() {
    let directory = directory();
    // The solver spends seconds on the plan for the cart.
    let slow = seeds::is_full().then_some("cart/destructive.ded");
    for program in ["papers/marriage.ded", "papers/dequeue-static.ded", "gc/racing.ded"]
        .into_iter()
        .chain(slow)
    {
        let output = watershed(&["coordinate", &corpus(program)]);
        assert_eq!(output.code, Some(0), "{program}: {}", output.stderr);
        assert!(output.stdout.starts_with("// found: "), "{program}: {}", output.stdout);
        let path = file_argument(directory.path(), "coordinated.ded", &output.stdout);
        let checked = watershed(&["check", &path, "--no-theorems", "--format", "json"]);
        assert_eq!(checked.json()["verdict"], "confluent", "{program}: {}", checked.stderr);
        let laid_out = watershed(&["fmt", "--check", &path]);
        assert_eq!(laid_out.code, Some(0), "{program}: {}{}", laid_out.stdout, laid_out.stderr);
    }
}

#[test]
fn locations_stay_in_the_first_column() {
    let directory = directory();
    let text = "node(n1); vow(n1, bride); vow(n1, groom); i_do(N, X)@async :- vow(N, X); i_do(N, X)@next :- i_do(N, X); \
                ran(N) :- i_do(N, bride), notin i_do(N, groom); ran(N)@next :- ran(N); output ran, i_do;";
    let path = &file_argument(directory.path(), "vows.ded", text);
    assert_eq!(watershed(&["check", path]).code, Some(1));
    for option in [&[][..], &["--full"]] {
        let output = watershed(&[&["coordinate", path][..], option].concat());
        assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
        assert!(
            output.stdout.contains("i_do_done(N") && !output.stdout.contains("(#"),
            "{}",
            output.stdout
        );
        let printed = file_argument(directory.path(), "sealed.ded", &output.stdout);
        let checked = watershed(&["check", &printed, "--format", "json"]);
        assert_eq!(checked.json()["verdict"], "confluent", "{}", output.stdout);
    }
}

#[test]
fn json_has_the_plan_and_the_rejected_plans() {
    let directory = directory();
    let written = &path_argument(directory.path(), "plan.ded");
    let (program, aim) = seeds::size(("gc/racing.ded", "stratified"), ("kvs/diverging.ded", "own"));
    let output = watershed(&["coordinate", &corpus(program), "--format", "json", "-o", written]);
    assert_eq!(output.code, Some(0), "{}", output.stderr);
    let json = output.json();
    assert_eq!(
        (&json["verdict"], &json["before"], &json["aim"]),
        (&"found".into(), &"diffluent".into(), &aim.into())
    );
    let (plan, rejected) = (&json["plan"], json["rejected"].as_array().expect("a list"));
    assert_eq!(plan["recheck"], "confluent");
    assert!(plan["states"].as_u64() > Some(1), "{plan}");
    assert!(
        !rejected.is_empty()
            && rejected
                .iter()
                .all(|other| other["price"]["total"].as_u64() <= plan["price"]["total"].as_u64())
    );
    let text = read_text(written);
    assert_eq!(json["text"], text);
    let unneeded =
        watershed(&["coordinate", &corpus("papers/reachability.ded"), "--format", "json"]);
    assert_eq!((unneeded.code, &unneeded.json()["verdict"]), (Some(0), &"unneeded".into()));
    let none = watershed(&["coordinate", &corpus("paxos/one-silent.ded"), "--format", "json"]);
    assert_eq!(
        (none.code, &none.json()["verdict"], &none.json()["text"]),
        (Some(1), &"impossible".into(), &serde_json::Value::Null)
    );
}

#[test]
fn prices_change_plans() {
    let directory = directory();
    let marriage = corpus("papers/marriage.ded");
    let total = |text: &str| {
        let prices = file_argument(directory.path(), "prices.toml", text);
        let output = watershed(&["coordinate", &marriage, "--prices", &prices, "--format", "json"]);
        output.json()["plan"]["price"]["total"].as_u64().expect("a plan")
    };
    assert_eq!(total("messages = 100\nrounds = 0\nwaits = 0\n"), 100);
    assert_eq!(total("messages = 0\nrounds = 7\nwaits = 0\n"), 7);
    let wrong = file_argument(directory.path(), "wrong.toml", "message = 1.5\n");
    for (prices, code) in [(wrong.as_str(), "E1402"), ("no/such.toml", "E0601")] {
        let output = watershed(&["coordinate", &marriage, "--prices", prices]);
        assert!(output.code == Some(2) && output.stderr.contains(code), "{}", output.stderr);
        assert_eq!(output.stdout, "");
    }
}

fn coordinated(text: &str, options: &[&str]) -> (Option<i32>, serde_json::Value) {
    let directory = directory();
    let path = file_argument(directory.path(), "program.ded", text);
    let arguments = [&["coordinate", &path, "--format", "json"][..], options].concat();
    let output = watershed(&arguments);
    (output.code, output.json())
}

/// The two events are given in different steps, so they never hold together. If events were
/// permanent, they would.
#[test]
fn the_published_rewrite_may_have_a_new_outcome() {
    let text = "nodes a; output r, s; e(#a, x)@1; e(#a, y)@2; r() :- e(x), e(y); r()@next :- r(); \
                m(#N, X)@async :- e(#N, X); s(X) :- m(X), notin m(zzz); s(X)@next :- s(X);";
    let (_, json) = coordinated(text, &["--full"]);
    assert_eq!((&json["aim"], &json["meets_aim"]), (&"stratified".into(), &false.into()), "{json}");
}

#[test]
fn declared_events_become_permanent() {
    let text = "nodes a, b; output r; event e; e(#a, bride)@1; e(#b, groom)@2; m(#N, X)@async :- e(#L, X); m(X)@next :- m(X); \
                r() :- m(bride), notin m(groom); r()@next :- r();";
    let (_, json) = coordinated(text, &[]);
    assert_eq!(json["plan"]["name"], "seal `m` by counts: 1 rule waits", "{json}");
}

/// `m.x` and `m_x` are two relations, although generated names contain `_` instead of `.`.
#[test]
fn generated_names_are_unique() {
    let text = "nodes a, b; output r; v(#a, 1, x); v(#b, 1, y); u(#a, x); u(#b, y); m.x(#a, Y)@async :- v(#L, _, Y); \
                m_x(#a, Y, Y)@async :- u(#L, Y); m.x(Y)@next :- m.x(Y); m_x(Y, Z)@next :- m_x(Y, Z); \
                r(1) :- notin m.x(y), u(_); r(2) :- notin m_x(x, _), u(_); r(X)@next :- r(X);";
    for options in [&[][..], &["--full"]] {
        let (_, json) = coordinated(text, options);
        assert_eq!(
            (&json["verdict"], &json["plan"]["silenced"]),
            (&"found".into(), &serde_json::json!([])),
            "{json}"
        );
    }
}
