//! Generates random programs from two or three independent programs. These run on the same nodes,
//! on different ones, or with one node in common. Sometimes, a program occurs twice.

use super::general::{self, Fragment};
use super::model::{Constant, Literal, Model};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;

/// Returns a combined program. The same seed gives the same program.
pub fn program(seed: u64) -> Model {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut next = seed.wrapping_mul(1 << 20);
    let mut part = |hash: Option<bool>| loop {
        next += 1;
        let part = general::program(next, Fragment::Dedalus);
        if hash.is_none_or(|hash| part.hash == hash) {
            return part;
        }
    };
    let mut whole = part(None);
    let twice = rng.random_bool(0.3);
    let mut parts = vec![if twice { whole.clone() } else { part(Some(whole.hash)) }];
    if rng.random_bool(0.2) {
        parts.push(part(Some(whole.hash)));
    }
    whole.declared = true;
    with_suffix(&mut whole, "a");
    for (mut part, letter) in parts.into_iter().zip(["b", "c"]) {
        with_suffix(&mut part, letter);
        let shared = rng.random_range(0..3usize);
        let others: BTreeMap<String, String> = (part.nodes.iter())
            .filter_map(|node| match node {
                Constant::Symbol(name) => Some((name.clone(), name.replace('n', letter))),
                Constant::Int(_) => None,
            })
            .skip([0, 1, part.nodes.len()][shared])
            .collect();
        let part = part.renamed(&others);
        let Model { nodes, outputs, nevers, finally, facts, rules, .. } = part;
        // If a program declares no outputs, all its relations are outputs.
        let all = whole.outputs.is_empty() || outputs.is_empty();
        whole.outputs.extend(outputs);
        whole.outputs.retain(|_| !all);
        whole.nevers.extend(nevers);
        whole.finally.extend(finally);
        whole.facts.extend(facts);
        whole.rules.extend(rules);
        let new: Vec<Constant> =
            nodes.into_iter().filter(|node| !whole.nodes.contains(node)).collect();
        whole.nodes.extend(new);
    }
    whole
}

/// Appends a suffix to the names of all relations.
fn with_suffix(model: &mut Model, suffix: &str) {
    let finally = model.finally.iter_mut().map(|(_, name)| name);
    model
        .outputs
        .iter_mut()
        .chain(&mut model.nevers)
        .chain(finally)
        .for_each(|name| name.push_str(suffix));
    model.facts.iter_mut().for_each(|fact| fact.atom.relation.push_str(suffix));
    for rule in &mut model.rules {
        rule.head.relation.push_str(suffix);
        for literal in &mut rule.body {
            if let Literal::Positive(atom) | Literal::Negative(atom) = literal {
                atom.relation.push_str(suffix);
            }
        }
    }
}
