//! Records the operands of one operator of a program, for concolic execution.
//!
//! A program that was just read has no logs. `path_conditions` adds them, and explains why
//! a search then fills them with enough operands.

use super::{Expr, Value};
use crate::function::{Callable, Declared, Function, RuntimeError, UserFunction};
use itertools::Itertools;
use rustc_hash::FxHashSet;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

/// The distinct lists of operands to which an operator has been applied, on any thread.
#[derive(Debug, Default)]
pub struct OperandLog(Mutex<FxHashSet<Vec<Value>>>);

impl OperandLog {
    /// Adds the operands of one application.
    pub fn record(&self, operands: &[Value]) {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if !entries.contains(operands) {
            entries.insert(operands.to_vec());
        }
    }

    /// Returns the entries so far. They are sorted, so their order does not depend on threads.
    pub fn entries(&self) -> Vec<Vec<Value>> {
        let entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entries.iter().cloned().sorted_unstable().collect()
    }

    /// Returns an expression that records the values of `operands`, and has the value of the first.
    ///
    /// Analyses and reductions see a declared function of which they know nothing, so they assume
    /// that it can fail. Functions are compared by `name`, so each log needs its own.
    pub fn call_with(self: Arc<Self>, name: String, operands: Vec<Expr>) -> Expr {
        let definition = Arc::new(UserFunction {
            parameters: vec![None; operands.len()],
            result: None,
            monotonicity: None,
            body: self,
            proved: OnceLock::new(),
            samples: Mutex::default(),
        });
        let function = Function::UserDefined(Declared { name: name.into(), definition });
        Expr::Apply(function, operands.into())
    }
}

impl Callable for OperandLog {
    fn call(&self, arguments: &[Value]) -> Result<Value, RuntimeError> {
        self.record(arguments);
        Ok(arguments[0])
    }
}

/// Serializes an optional log, and fails if there is one, because the copy would record nothing.
pub(super) mod absent {
    use super::{Arc, OperandLog};
    use serde::{Deserialize, Deserializer, Serializer};

    type Log = Option<Arc<OperandLog>>;

    pub(crate) fn serialize<S: Serializer>(log: &Log, serializer: S) -> Result<S::Ok, S::Error> {
        match log {
            Some(_) => Err(serde::ser::Error::custom("cannot serialize a log of operands")),
            None => serializer.serialize_unit(),
        }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Log, D::Error> {
        <()>::deserialize(deserializer).map(|()| None)
    }
}
