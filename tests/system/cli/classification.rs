//! Tests the advice of `classify`, and its page.

use support::command::{directory, with_input};
use support::repository::read_text;

#[test]
fn only_messages_with_idempotent_handlers_are_to_be_kept() {
    let common = "nodes a, b; output seen; keep seen; timer tick;
                  may 1 put(#a, 1); tick()@async :- put(_);
                  pay(#b, X)@async :- put(X); pay(#b, 2)@async :- tick();";
    for (handler, is_idempotent) in [
        ("seen(X) :- pay(X);", true),
        ("seen(X)@next :- pay(X), notin seen(_);", false),
        ("seen(0); seen(N + X)@next :- pay(X), seen(N), N < 9;", false),
        ("table t(-> v); due(X) :- pay(X); t(X)@next :- due(X); seen(X) :- t(X);", false),
    ] {
        let output = with_input(&["classify", "-", "-v"], &format!("{common} {handler}"));
        assert_eq!(output.code, Some(0), "{output:?}");
        let text = output.stdout + &output.stderr;
        assert_eq!(text.contains("pay(X1)@next"), is_idempotent, "{text}");
        assert!(!text.contains("put(X1)@next") && !text.contains("tick()@next"), "{text}");
    }
}

#[test]
fn the_name_of_the_output_file_selects_the_page() {
    let directory = directory();
    let page = directory.path().join("page.html");
    let arguments = ["classify", "-", "-o", page.to_str().expect("UTF-8")];
    let output = with_input(&arguments, "nodes a; may 1 put(#a, 1);");
    assert_eq!(output.code, Some(0), "{output:?}");
    let page = read_text(page);
    assert!(page.contains("<html") && page.contains("can come at any time"));
}
