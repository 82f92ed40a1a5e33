//! Checks the laws of joins and functions that a program declares, on small values.
//!
//! The first counterexample is in the smallest set of values that has one, so it is short. That no
//! counterexample was found is no proof. So theorems do not use these types and functions, unless
//! there is one ([`Lattice::is_proved`]). And after a search, the laws are checked again, on the
//! values that were joined ([`Program::broken_law`]).

use super::constants::Constants;
use crate::diagnostic::{Diagnostic, codes};
use crate::function::{Declared, Function, OwnFunction, Role, RuntimeError};
use crate::lattice::{Lattice, OwnLattice};
use crate::program::{Expr, Program, SymbolId, Symbols, Value};
use crate::source::Span;
use rustc_hash::FxHashMap;
use std::cell::RefCell;
use std::collections::BTreeSet;

/// The maximum number of values that are combined in all ways with two others.
const MOST: usize = 40;

/// The maximum number of tuples of a type, and a prime number that selects them if there are more.
const MAX_TUPLES: usize = 1_000;
const SPREAD: usize = 7_919;

/// The sets of small values from which laws are checked: the number of symbols, the smallest and
/// the greatest integer, and the maximum number of elements of sets and maps.
const STAGES: [(usize, i64, i64, usize); 5] =
    [(2, 1, 1, 1), (2, 1, 2, 1), (3, 1, 1, 2), (2, -1, 2, 1), (3, 0, 2, 2)];

/// Small values, and the symbols of the program for messages.
pub struct Laws<'c> {
    symbols: &'c Symbols,
}

/// Some values of each kind.
struct Universe {
    symbols: Vec<Value>,
    integers: Vec<Value>,
    most: usize,
}

impl Universe {
    /// Returns small values of a type. Without a type, returns integers and symbols.
    fn values(&self, lattice: Option<&Lattice>) -> Vec<Value> {
        match lattice {
            None => self.integers.iter().chain(&self.symbols).copied().collect(),
            Some(Lattice::Max | Lattice::Min) => self.integers.clone(),
            Some(Lattice::Bool(only)) => vec![*only],
            Some(Lattice::Set) => self
                .collected(self.symbols.iter().map(|&symbol| vec![symbol]).collect(), Value::set),
            Some(Lattice::Map(values)) => self.maps(&self.symbols, &self.values(Some(values))),
            Some(lattice @ Lattice::Dom(types)) => {
                let maps = self.maps(&self.values(Some(&types.0)), &self.values(Some(&types.1)));
                maps.into_iter().filter(|&map| lattice.admit(map) == Ok(Some(map))).collect()
            }
            Some(Lattice::Order(order)) => order.meaning.elements().to_vec(),
            Some(Lattice::Record(fields)) => {
                self.tuples(&fields.iter().map(Some).collect::<Vec<_>>())
            }
            Some(Lattice::Own(own)) => {
                self.tuples(&own.meaning.fields.iter().map(Option::as_ref).collect::<Vec<_>>())
            }
        }
    }

    fn maps(&self, keys: &[Value], values: &[Value]) -> Vec<Value> {
        let entries =
            keys.iter().flat_map(|&key| values.iter().map(move |&value| vec![key, value]));
        let map = |parts: Vec<Value>| {
            let mut entries: Vec<(Value, Value)> =
                parts.chunks(2).map(|entry| (entry[0], entry[1])).collect();
            entries.sort_unstable();
            entries.dedup_by_key(|entry| entry.0);
            Value::map(entries)
        };
        self.collected(entries.collect(), map)
    }

    fn collected(
        &self,
        parts: Vec<Vec<Value>>,
        collect: impl Fn(Vec<Value>) -> Result<Value, crate::value::TooLarge>,
    ) -> Vec<Value> {
        let pairs = parts
            .iter()
            .enumerate()
            .flat_map(|(at, a)| parts[at + 1..].iter().map(|b| [&a[..], b].concat()));
        let pairs = pairs.filter(|_| self.most > 1);
        let mut all: Vec<Value> =
            parts.iter().cloned().chain(pairs).filter_map(|parts| collect(parts).ok()).collect();
        let mut seen = std::collections::BTreeSet::new();
        all.retain(|value| seen.insert(*value));
        all
    }

    fn tuples(&self, fields: &[Option<&Lattice>]) -> Vec<Value> {
        let mut all: Vec<Vec<Value>> = vec![Vec::new()];
        for field in fields {
            let values = self.values(*field);
            let rows = all.len() * values.len();
            // Tuples of tuples are too many, so a part of them is taken, in which each field has
            // several values.
            let taken = (0..rows.min(MAX_TUPLES))
                .map(|at| if rows > MAX_TUPLES { at * SPREAD % rows } else { at });
            let row =
                |at: usize| [&all[at / values.len()][..], &[values[at % values.len()]]].concat();
            all = taken.map(row).collect();
        }
        all.into_iter().filter_map(|fields| Value::tuple(fields).ok()).collect()
    }
}

impl<'c> Laws<'c> {
    pub fn new(constants: &'c Constants<'_>) -> Self {
        Laws { symbols: &constants.symbols }
    }

    fn universes(&self) -> impl Iterator<Item = Universe> + '_ {
        STAGES.into_iter().map(|(symbols, least, greatest, most)| Universe {
            symbols: (0..self.symbols.len().min(symbols) as u32)
                .map(|id| Value::Symbol(SymbolId(id)))
                .collect(),
            integers: (least..=greatest).map(Value::Int).collect(),
            most,
        })
    }

    /// Returns the violated law of a declared join, or a warning that its laws are known on small
    /// values only.
    pub fn of_join(&self, own: &Declared<OwnLattice>, span: Span) -> Option<Diagnostic> {
        let lattice = Lattice::Own(own.clone());
        for universe in self.universes() {
            let mut values = universe.values(Some(&lattice));
            // Spread over all values, so that each field has several.
            let every = values.len().div_ceil(MOST).max(1);
            values = values.into_iter().step_by(every).collect();
            if let Some(message) = broken_law(own, &values, &|value| self.symbols.show(value)) {
                return Some(violated(message, span));
            }
        }
        Some(small_only(
            format!("the laws of `join {}` are checked on small values only", own.name),
            span,
        ))
    }

    /// Returns how a function breaks its promise, or a warning that it was checked on small values
    /// only.
    pub fn of_function(&self, own: &Declared<OwnFunction>, span: Span) -> Option<Diagnostic> {
        own.meaning.role?;
        if own.meaning.result.is_none() {
            let message = format!("`{}` is declared monotonic, but has no result type", own.name);
            let finding = Diagnostic::at(codes::MISSING_JOIN, span, message, "no type");
            return Some(
                finding.help("write the type before `=`: `monotone half(N: max): max = N / 2;`"),
            );
        }
        for universe in self.universes() {
            let parameters = &own.meaning.parameters;
            let all: Vec<Vec<Value>> =
                parameters.iter().map(|lattice| universe.values(lattice.as_ref())).collect();
            for (number, lattice) in parameters.iter().enumerate() {
                let Some(lattice) = lattice else { continue };
                // The other arguments have their first values.
                let base: Vec<Value> =
                    all.iter().filter_map(|values| values.first().copied()).collect();
                let call = |value: Value| {
                    let mut arguments = base.clone();
                    arguments[number] = value;
                    own.meaning.body.call(&arguments)
                };
                for &a in all[number].iter().take(MOST) {
                    for &b in all[number].iter().take(MOST) {
                        let wrong = broken_promise(own, lattice, call, (a, b), &|value| {
                            self.symbols.show(value)
                        });
                        if let Some(message) = wrong {
                            let finding = violated(message, span);
                            let help = "declare it `monotone` if it only preserves the order, or `function` to use it after `exact`";
                            return Some(finding.help(help));
                        }
                    }
                }
            }
        }
        Some(small_only(format!("`{}` is checked on small values only", own.name), span))
    }
}

/// Returns how a function breaks its promise for `a` and `b`. `call` computes it for one argument,
/// and `lattice` is the type of this argument.
fn broken_promise(
    own: &Declared<OwnFunction>,
    lattice: &Lattice,
    call: impl Fn(Value) -> Result<Value, RuntimeError>,
    (a, b): (Value, Value),
    show: &dyn Fn(Value) -> String,
) -> Option<String> {
    let (name, role, result) = (&own.name, own.meaning.role?, own.meaning.result.as_ref()?);
    let joined = lattice.join(a, b).ok()?;
    let (of_a, of_b, of_joined) = (call(a).ok()?, call(b).ok()?, call(joined).ok()?);
    if joined == b && a != b && !result.is_below(of_a, of_b) {
        return Some(format!(
            "{name} is not monotone: {0} is below {1}, {name}({0}) = {2} is not below {name}({1}) = {3}",
            show(a),
            show(b),
            show(of_a),
            show(of_b)
        ));
    }
    let keeps = result.join(of_a, of_b) == Ok(of_joined);
    (role == Role::Morphism && !keeps).then(|| {
        let how = format!(
            "of {} it is {}, of {} and {} it is",
            show(joined),
            show(of_joined),
            show(a),
            show(b)
        );
        format!("{name} is monotone, but not a morphism: {how} {} and {}", show(of_a), show(of_b))
    })
}

/// Returns how a declared join breaks a law for some of these values. The time is cubic in their
/// number.
fn broken_law(
    own: &Declared<OwnLattice>,
    values: &[Value],
    show: &dyn Fn(Value) -> String,
) -> Option<String> {
    let name = &own.name;
    // The same joins are needed for many triples.
    let known: RefCell<FxHashMap<(Value, Value), Result<Value, RuntimeError>>> = RefCell::default();
    let join =
        |a, b| *known.borrow_mut().entry((a, b)).or_insert_with(|| own.meaning.join.call(&[a, b]));
    for &a in values {
        match join(a, a) {
            Ok(twice) if twice != a => {
                return Some(format!(
                    "join {name} is not idempotent: {0} joined with {0} is {1}",
                    show(a),
                    show(twice)
                ));
            }
            _ => {}
        }
        for &b in values {
            let (Ok(one), Ok(other)) = (join(a, b), join(b, a)) else {
                return Some(format!("join {name} is not defined for {} and {}", show(a), show(b)));
            };
            if one != other {
                return Some(format!(
                    "join {name} is not commutative: {} with {} is {}, the other way round {}",
                    show(a),
                    show(b),
                    show(one),
                    show(other)
                ));
            }
        }
    }
    for &a in values {
        for &b in values {
            for &c in values {
                let first = join(a, b).and_then(|joined| join(joined, c));
                let last = join(b, c).and_then(|joined| join(a, joined));
                if first != last {
                    let [first, last] =
                        [first, last].map(|result| result.map_or("nothing".to_string(), show));
                    return Some(format!(
                        "join {name} is not associative: {}, {} and {} give {first} with the first two joined first, \
                         {last} with the last two",
                        show(a),
                        show(b),
                        show(c)
                    ));
                }
            }
        }
    }
    None
}

impl Program {
    /// Checks the laws of declared joins and functions on the values that they were applied to so
    /// far. Those that are proved are skipped. Returns an error if a law is violated. Then no
    /// answer about the program means anything.
    pub fn broken_law(&self) -> Option<Diagnostic> {
        self.broken_join().or_else(|| self.broken_function())
    }

    fn broken_function(&self) -> Option<Diagnostic> {
        let parts = self
            .rules
            .iter()
            .chain(&self.observers)
            .flat_map(|rule| rule.exprs().map(move |expr| (rule, expr)));
        let mut checked = BTreeSet::new();
        parts.flat_map(|(rule, expr)| expr.parts().map(move |part| (rule, part))).find_map(
            |(rule, part)| {
                let Expr::Apply(Function::Own(own), _) = part else { return None };
                if own.meaning.proved.get().is_some() || !checked.insert(&own.name) {
                    return None;
                }
                let met: Vec<Vec<Value>> = own.meaning.met.lock().ok()?.iter().cloned().collect();
                let message = met.iter().find_map(|arguments| {
                    let typed = own.meaning.parameters.iter().enumerate();
                    typed
                        .filter_map(|(number, lattice)| Some((number, lattice.as_ref()?)))
                        .find_map(|(number, lattice)| {
                            let call = |value: Value| {
                                let mut arguments = arguments.clone();
                                arguments[number] = value;
                                own.meaning.body.call(&arguments)
                            };
                            let others = met.iter().map(|other| (arguments[number], other[number]));
                            others.filter(|(a, b)| a != b).find_map(|pair| {
                                broken_promise(own, lattice, call, pair, &|value| {
                                    self.show_value(value)
                                })
                            })
                        })
                })?;
                Some(
                    violated(message, rule.span)
                        .help("the program applies the function to these values"),
                )
            },
        )
    }

    fn broken_join(&self) -> Option<Diagnostic> {
        self.relations.iter().find_map(|relation| {
            relation
                .lattice
                .as_ref()?
                .declared_joins()
                .into_iter()
                .filter(|own| own.meaning.proved.get().is_none())
                .find_map(|own| {
                    let met: Vec<Value> = own.meaning.met.lock().ok()?.iter().copied().collect();
                    let message = broken_law(own, &met, &|value| self.show_value(value))?;
                    Some(violated(message, relation.span).help("the program joins these values"))
                })
        })
    }
}

fn violated(message: String, span: Span) -> Diagnostic {
    Diagnostic::at(codes::LAW_VIOLATED, span, message, "this law does not hold")
}

fn small_only(message: String, span: Span) -> Diagnostic {
    Diagnostic::at(codes::SMALL_VALUES_ONLY, span, message, "no counterexample found")
        .help("theorems do not use it, so `check` explores the given instance")
}
