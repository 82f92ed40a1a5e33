//! Decides which [slips](dedalus::diagnostic::Code::is_slip) keep a program from being checked.
//!
//! A slip is an error, such as a relation that nothing defines, in a program that still has a
//! meaning. The lints report it wherever they find it, and lowering goes on. In the end, it is
//!
//! - dropped if an `// allow:` comment says that the author means it;
//! - only a warning if the author has not written it, as in a rewrite or with another
//!   instance, or if the program is one for Molly, which accepts it;
//! - an error otherwise.

use crate::tree::Action;
use crate::{Instance, Model, ResolveOptions};
use dedalus::diagnostic::typos::is_surely_typo;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Spelling;
use dedalus::source::Span;
use syntax::ast::{Declaration, ItemKind};
use syntax::lexer::words;

impl Model {
    /// Removes the slips that the author allows, and turns those that are tolerated into warnings.
    /// The diagnostics must be about this model with `instance` and `options`.
    pub fn judge_slips(
        &self,
        instance: &Instance,
        options: &ResolveOptions,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        diagnostics.retain_mut(|diagnostic| {
            if !diagnostic.code.is_slip() {
                return true;
            }
            if self.allows(diagnostic) {
                return false;
            }
            if self.tolerates(diagnostic, instance, options) {
                let Some(warning) = diagnostic.code.former_warning() else { return false };
                diagnostic.code = warning;
            }
            true
        });
    }

    fn allows(&self, slip: &Diagnostic) -> bool {
        // An option belongs to no item, so a comment on any of them counts.
        let is_about_option = slip.code == codes::IDLE_SWITCH_VALUE;
        self.sources.silences(slip)
            || (is_about_option && self.sources.allowed_codes().any(|it| it.covers(slip.code)))
    }

    fn tolerates(&self, slip: &Diagnostic, instance: &Instance, options: &ResolveOptions) -> bool {
        if options.is_generated || instance.replaces_inputs {
            return true;
        }
        match slip.code {
            codes::NO_RULES | codes::IDLE_SWITCH_VALUE => false,
            // Real code can report any relation, with any symbol.
            codes::NEVER_DERIVED | codes::MISSPELLED_SYMBOL if options.is_driven => true,
            codes::NEVER_DERIVED if self.lacks_protocol() || self.is_module(options) => {
                !self.is_misspelled_relation(slip) || self.is_for_molly()
            }
            // In rounds, `--nodes` often selects a part of the network.
            codes::UNDECLARED_NODE if options.synchronous && options.nodes.is_some() => true,
            _ => self.is_for_molly(),
        }
    }

    /// Returns whether this is a model for `drive`, with inputs but no rule that stores or sends.
    pub fn lacks_protocol(&self) -> bool {
        let actions = || self.written.clauses().map(|clause| &clause.action);
        let is_offer = |action: &Action| matches!(action, Action::Offer { .. });
        actions().any(is_offer) && actions().all(|it| is_offer(it) || *it == Action::Derive)
    }

    /// Returns whether the program has only rules, without nodes, facts or goals. It is meant to be
    /// included, and cannot declare as an `input` what other files may derive.
    fn is_module(&self, options: &ResolveOptions) -> bool {
        let is_goal = |it: &Declaration| {
            matches!(
                it,
                Declaration::Property(..) | Declaration::Output(_) | Declaration::Outcomes(_)
            )
        };
        let has_network = options.nodes.is_some() || !self.instance.networks.is_empty();
        let has_goal = self.plain.declarations().any(is_goal) || options.outputs.is_some();
        !has_network && !has_goal && self.instance.facts.is_empty()
    }

    /// Returns whether a slip is at a name that is surely a typo of that of another relation.
    fn is_misspelled_relation(&self, slip: &Diagnostic) -> bool {
        let name = slip.primary.as_ref().and_then(|it| words(self.sources.text(it.span)).next());
        let mut relations = self.written.relations.entries().iter();
        name.is_some_and(|name| relations.any(|other| is_surely_typo(name, &other.name)))
    }

    /// Returns whether the program has no `#`, and either Molly's specification or no declaration.
    fn is_for_molly(&self) -> bool {
        let has_specification = self.has_relation("pre") && self.has_relation("post");
        let declares_nothing =
            self.parsed.iter().flat_map(|tree| &tree.items).all(|item| match &item.kind {
                ItemKind::Declaration(_) => false,
                ItemKind::Rule(rule) => rule.shorthand.is_none(),
                ItemKind::Include(_) | ItemKind::Fact(_) => true,
            });
        self.written.spelling == Spelling::FirstColumn && (has_specification || declares_nothing)
    }

    /// Returns the slip of a program that has nothing to check: no rule, and no property either.
    pub(crate) fn missing_rules(&self) -> Option<Diagnostic> {
        let is_property = |it: &Declaration| matches!(it, Declaration::Property(..));
        if !self.plain.clauses.is_empty() || self.plain.declarations().any(is_property) {
            return None;
        }
        let (file, _) = self.sources.files().next()?;
        let message = "the program has no rules";
        let error = Diagnostic::at(codes::NO_RULES, Span::new(file, 0, 0), message, "expected one");
        Some(error.help("if the rules are in another file, name it too, or `include` it"))
    }
}
