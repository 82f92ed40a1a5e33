//! The functions for other programs.

fn warnings(text: &str) -> Vec<&'static str> {
    watershed::check(text).expect("a valid program").warnings.iter().map(|warning| warning.code).collect()
}

#[test]
fn an_answer_has_the_warnings_that_the_program_does_not_allow() {
    assert_eq!(warnings(include_str!("cases/answers/typo-passes-test.ded")), ["W0201", "W0707"]);
    assert_eq!(warnings(include_str!("cases/answers/same-variable.ded")), ["W0709"]);
    assert!(warnings(include_str!("cases/vacuous/allowed.ded")).is_empty());
}
