//! Parses items (includes, declarations, facts and rules) and their *end marks*, `;` or `.`.

use super::{Parsed, Parser};
use crate::ast::{
    Atom, Declaration, Fact, ItemKind, PropertyKind, Rule, Shorthand, StringLiteral, Time,
};
use crate::diagnostic::{Diagnostic, codes};
use crate::lexer::unescape;
use crate::token::TokenKind;

const ITEM: &str = "an include, a declaration, a fact or a rule";
/// The keywords that can start an item.
pub const ITEM_KEYWORDS: [&str; 39] = [
    "include",
    "nodes",
    "output",
    "input",
    "event",
    "choice",
    "never",
    "finally",
    "converge",
    "durable",
    "serial",
    "fifo",
    "causal",
    "connection",
    "exclusive",
    "drift",
    "assume",
    "maybe",
    "key",
    "seal",
    "const",
    "keep",
    "table",
    "message",
    "once",
    "delete",
    "lattice",
    "join",
    "function",
    "monotone",
    "morphism",
    "timer",
    "timely",
    "history",
    "reachable",
    "may",
    "must",
    "lemma",
    "rank",
];

const END_HELP: &str = "each item ends with `;` or `.`";

impl Parser<'_> {
    /// Parses an item without its end mark.
    pub(super) fn item_kind(&mut self) -> Parsed<ItemKind> {
        if self.kind() != TokenKind::Identifier {
            let help = self
                .foreign_syntax_help_at_item()
                .unwrap_or("an item starts with a name: `p(X) :- q(X);`");
            return Err(self.unexpected(ITEM, help));
        }
        if !self.at_keyword() {
            return self.fact_or_rule();
        }

        let keyword = self.word();
        self.advance();
        match keyword {
            "include" => self.include().map(ItemKind::Include),
            "may" | "must" => self.input_rule(keyword),
            "once" => self.shorthand_rule(keyword, Shorthand::Once),
            "delete" => self.shorthand_rule(keyword, Shorthand::Delete),
            "maybe" => self.maybe_fact(),
            "never" | "finally" | "reachable" => self.property(keyword),
            _ => self.declaration(keyword).map(ItemKind::Declaration),
        }
    }

    /// Whether the word at the cursor is a keyword that starts an item.
    ///
    /// Keywords are not reserved, so the next token decides: `output p;` is a declaration, but
    /// `output(X) :- …` is a rule. `output;` counts as a declaration that lacks its names.
    fn at_keyword(&self) -> bool {
        use TokenKind::*;
        // `assume (?a + 1) > 2;` only starts like an atom.
        if self.word() == "assume" && self.at_call_before_operator() {
            return true;
        }
        ITEM_KEYWORDS.contains(&self.word())
            && matches!(
                self.kind_ahead(1),
                Identifier | Unknown | String | Integer | Minus | Semicolon | Dot
            )
    }

    /// Parses an item that has no keyword.
    fn fact_or_rule(&mut self) -> Parsed<ItemKind> {
        let head = self.atom()?;
        let has_arrow = self.accept_arrow();
        // `p(a) :- ;` is a fact in some Datalog dialects.
        if !has_arrow || self.at_end_mark() {
            return Ok(ItemKind::Fact(Fact { maybe: false, atom: head }));
        }
        self.rule_with_body(None, head)
    }

    /// Parses the rest of a rule after its arrow.
    fn rule_with_body(&mut self, shorthand: Option<Shorthand>, head: Atom) -> Parsed<ItemKind> {
        let (body, closing_comments) = self.body()?;
        Ok(ItemKind::Rule(Box::new(Rule { shorthand, head, body, closing_comments })))
    }

    /// Parses a rule after `once` or `delete`.
    fn shorthand_rule(&mut self, keyword: &str, shorthand: Shorthand) -> Parsed<ItemKind> {
        let head = self.atom()?;
        self.expect_arrow(&format!("`{keyword}` is only for rules, not for facts"))?;
        self.rule_with_body(Some(shorthand), head)
    }

    /// Parses what follows `never`, `finally` or `reachable`: names of relations, or a rule.
    fn property(&mut self, keyword: &str) -> Parsed<ItemKind> {
        let kind = self.property_kind(keyword)?;
        if !self.is_call_ahead(0) {
            return Ok(ItemKind::Declaration(Declaration::Property(kind, self.relation_names()?)));
        }

        let head = self.atom()?;
        let (keyword, name) = (kind.name(), &head.name);
        if !self.accept_arrow() {
            let help = format!(
                "write only the name, `{keyword} {name};`, or give the property its own rule: \
                 `{keyword} bad() :- {head};`"
            );
            return Err(self.unexpected("`:-`", &help));
        }
        if let Some((_, span)) = head.time {
            let message = format!("the head of a rule after `{keyword}` cannot have a suffix");
            let help = format!("remove the suffix, or declare `{keyword} {name};` separately");
            let error =
                Diagnostic::at(codes::MISPLACED_SHORTHAND, span, message, "expected no `@`");
            return Err(self.report(error.help(help)));
        }
        self.rule_with_body(Some(Shorthand::Property(kind)), head)
    }

    fn property_kind(&mut self, keyword: &str) -> Parsed<PropertyKind> {
        // In `finally never r;`, `never` is a keyword. In `finally never;`, it is a relation.
        let has_second_keyword = self.kind_ahead(1) == TokenKind::Identifier;
        Ok(match keyword {
            "reachable" => PropertyKind::Reachable,
            "never" if has_second_keyword => {
                let help = "write `finally never r;` if `r` may have facts for some time, and \
                    `never r;` otherwise";
                return Err(self.unexpected("the name of a relation", help));
            }
            "never" => PropertyKind::Never,
            "finally" if has_second_keyword && self.word() == "never" => {
                self.advance();
                PropertyKind::FinallyNever
            }
            _ => PropertyKind::Finally,
        })
    }

    /// Parses a rule after `may` or `must`. Its body can be left out, and so can the limit of
    /// `may`.
    fn input_rule(&mut self, keyword: &str) -> Parsed<ItemKind> {
        // The limit is a number, as in `may 2 put(X)`, or a name, as in `may n put(X)`.
        let has_limit =
            self.kind() != TokenKind::Identifier || self.kind_ahead(1) == TokenKind::Identifier;
        let shorthand = match keyword {
            "must" if has_limit => {
                let help = "`must` has no limit: `must answer(M) :- owed(M);`";
                return Err(self.unexpected("a head", help));
            }
            "must" => Shorthand::Must,
            _ if has_limit => Shorthand::May(Some(self.constant("a limit")?)),
            _ => Shorthand::May(None),
        };

        let head = self.atom()?;
        if let Some((_, span)) = head.time {
            let message = format!("the head of a `{keyword}` rule cannot have a suffix");
            let help =
                format!("the fact holds in the step that takes it: `{keyword} put(X) :- item(X);`");
            let error =
                Diagnostic::at(codes::MISPLACED_SHORTHAND, span, message, "expected no `@`");
            return Err(self.report(error.help(help)));
        }

        if self.accept_arrow() {
            return self.rule_with_body(Some(shorthand), head);
        }
        Ok(ItemKind::Rule(Box::new(Rule {
            shorthand: Some(shorthand),
            head,
            body: Vec::new(),
            closing_comments: Vec::new(),
        })))
    }

    /// Parses a fact after `maybe`, with or without a body.
    fn maybe_fact(&mut self) -> Parsed<ItemKind> {
        let head = self.atom()?;
        if !self.kind().is_arrow() {
            return Ok(ItemKind::Fact(Fact { maybe: true, atom: head }));
        }
        if !matches!(head.time, None | Some((Time::At(1), _))) {
            let help = "`maybe` with a body takes `@1` or no suffix; for an input that \
                can come in any step, use `may`";
            return Err(self.unexpected("`;` after a fact that may be given", help));
        }
        self.advance();
        self.rule_with_body(Some(Shorthand::Maybe), head)
    }

    fn include(&mut self) -> Parsed<StringLiteral> {
        let token = self.expect(
            TokenKind::String,
            "a file name in quotes",
            "write `include \"file.ded\";`",
        )?;
        Ok(StringLiteral { value: unescape(self.text_of(token)), span: token.span(self.file) })
    }

    /// Reports that an item lacks its end mark. Succeeds if the next item starts here or the file
    /// ends, because the item can then stay in the tree.
    pub(super) fn report_missing_end_mark(&mut self, kind: &ItemKind) -> Parsed<()> {
        let at_next_item = match self.kind() {
            TokenKind::End => true,
            TokenKind::Identifier => {
                self.kind_ahead(1) == TokenKind::LeftParen || self.at_keyword()
            }
            _ => false,
        };
        let expected = match kind {
            ItemKind::Include(_) => "`;` after the file name",
            ItemKind::Declaration(_) if self.kind() == TokenKind::Comma => {
                "`;` after the declaration"
            }
            ItemKind::Declaration(_) => "`,` or `;` after the declaration",
            ItemKind::Fact(fact) if fact.atom.time.is_none() => "`;`, `@` or `:-` after the atom",
            ItemKind::Fact(_) => "`;` or `:-` after the atom",
            ItemKind::Rule(_) => "`,` or `;` after the body",
        };
        if !at_next_item {
            return Err(self
                .unexpected(expected, self.foreign_syntax_help_at_end(kind).unwrap_or(END_HELP)));
        }

        let after = self.previous_span();
        let found = self.describe_token();
        self.report(
            Diagnostic::at(
                codes::MISSING_END,
                after,
                format!("expected {expected}, found {found}"),
                "expected `;`",
            )
            .help(END_HELP),
        );
        Ok(())
    }
}
