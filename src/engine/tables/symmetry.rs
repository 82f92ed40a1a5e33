//! Temporary.
use dedalus::program::{Program, Value};
/// T.
pub fn classes(program: &Program, _: Option<crate::reduce::Mutation>) -> Vec<Vec<Value>> {
    let text = std::env::var("WS_SYM").unwrap_or_default();
    text.split_whitespace()
        .map(|c| c.split(',').map(|n| Value::Symbol(program.symbols.get(n).unwrap())).collect())
        .collect()
}
/// T.
pub fn renamed(value: Value, image: &impl Fn(Value) -> Value) -> Value {
    image(value)
}
