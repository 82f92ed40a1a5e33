//! Parses items (includes, declarations, facts and rules) and their end marks.

use super::atom::is_variable;
use super::{MAX_NESTING, Parsed, Parser};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{
    Argument, Assumption, Atom, Clause, ClauseKind, Declaration, Fact, ItemKind, Lattice, Member,
    MergeType, Name, PropertyKind, Rule, Shorthand, StringLiteral, Table, Term, TermKind, Time,
};
use crate::syntax::lexer::unescape;
use crate::syntax::token::TokenKind;

const ITEM: &str = "an include, a declaration, a fact or a rule";
/// The words that start an item other than a fact or a rule.
pub const DECLARATIONS: [&str; 35] = [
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
];

const END_HELP: &str = "each item ends with `;` or `.`";

impl Parser<'_> {
    pub(super) fn item_kind(&mut self) -> Parsed<ItemKind> {
        if self.kind() != TokenKind::Identifier {
            let help =
                self.habit_at_item().unwrap_or("an item starts with a name: `p(X) :- q(X);`");
            return Err(self.unexpected(ITEM, help));
        }
        if self.starts_declaration() {
            return match self.word() {
                "include" => self.include().map(ItemKind::Include),
                "nodes" => self.nodes().map(ItemKind::Declaration),
                "output" => self.names().map(Declaration::Output).map(ItemKind::Declaration),
                "event" => self.names().map(Declaration::Event).map(ItemKind::Declaration),
                "choice" => self.names().map(Declaration::Choice).map(ItemKind::Declaration),
                "durable" => self.names().map(Declaration::Durable).map(ItemKind::Declaration),
                "timer" => self.names().map(Declaration::Timer).map(ItemKind::Declaration),
                "timely" => self.timely().map(ItemKind::Declaration),
                "history" => self.names().map(Declaration::History).map(ItemKind::Declaration),
                "may" | "must" => self.input_rule(),
                "serial" => self.serial().map(ItemKind::Declaration),
                "fifo" if self.ends_after_word() => {
                    Ok(ItemKind::Declaration(Declaration::Fifo(Vec::new())))
                }
                "fifo" => self.names().map(Declaration::Fifo).map(ItemKind::Declaration),
                "drift" => self.drift().map(ItemKind::Declaration),
                "never" | "finally" | "reachable" => self.property().map(ItemKind::Declaration),
                "assume" if self.starts_premise() => self.premise().map(ItemKind::Declaration),
                "lemma" => self.lemma().map(ItemKind::Declaration),
                "assume" => self.assumptions().map(ItemKind::Declaration),
                "key" => self.keys().map(ItemKind::Declaration),
                "seal" => self.seal().map(ItemKind::Declaration),
                "const" => self.constants().map(ItemKind::Declaration),
                "keep" => self.names().map(Declaration::Keep).map(ItemKind::Declaration),
                "message" => self.message().map(ItemKind::Declaration),
                "table" => self.table().map(ItemKind::Declaration),
                "lattice" => self.lattice().map(ItemKind::Declaration),
                "join" | "function" | "monotone" | "morphism" => {
                    self.clause().map(ItemKind::Declaration)
                }
                "once" => self.marked_rule(Shorthand::Once),
                "delete" => self.marked_rule(Shorthand::Delete),
                "maybe" => self.possible_fact(),
                "converge" => self.convergence().map(ItemKind::Declaration),
                _ => self.inputs().map(ItemKind::Declaration),
            };
        }
        let (head, changes) = self.head()?;
        let shorthand = if changes.is_empty() { None } else { Some(Shorthand::Change(changes)) };
        match self.kind() {
            TokenKind::Arrow | TokenKind::LeftArrow => {
                self.advance();
                if self.at_end_mark() && shorthand.is_none() {
                    // `p(a) :- ;` is a fact in some Datalog dialects.
                    return Ok(ItemKind::Fact(Fact { maybe: false, atom: head }));
                }
                let (body, closing_comments) = self.body()?;
                Ok(ItemKind::Rule(Box::new(Rule { shorthand, head, body, closing_comments })))
            }
            _ if shorthand.is_some() => Err(self.unexpected(
                "`:-`",
                "only a rule names columns; a fact gives all of them in order",
            )),
            _ => Ok(ItemKind::Fact(Fact { maybe: false, atom: head })),
        }
    }

    /// Parses a rule after `once` or `delete`.
    fn marked_rule(&mut self, shorthand: Shorthand) -> Parsed<ItemKind> {
        let word = self.word();
        self.advance();
        let head = self.atom()?;
        if !matches!(self.kind(), TokenKind::Arrow | TokenKind::LeftArrow) {
            return Err(
                self.unexpected("`:-`", &format!("`{word}` is only for rules, not for facts"))
            );
        }
        self.advance();
        let (body, closing_comments) = self.body()?;
        Ok(ItemKind::Rule(Box::new(Rule {
            shorthand: Some(shorthand),
            head,
            body,
            closing_comments,
        })))
    }

    /// Parses a rule after `may` or `must`. Its body can be left out, and so can the limit of
    /// `may`.
    fn input_rule(&mut self) -> Parsed<ItemKind> {
        let word = self.word();
        self.advance();
        let has_limit =
            self.kind() != TokenKind::Identifier || self.kind_ahead(1) == TokenKind::Identifier;
        let shorthand = match (word, has_limit) {
            ("must", true) => {
                return Err(
                    self.unexpected("a head", "`must` has no limit: `must answer(M) :- owed(M);`")
                );
            }
            ("must", false) => Shorthand::Must,
            (_, true) => Shorthand::May(Some(self.constant("a limit")?)),
            (_, false) => Shorthand::May(None),
        };
        let head = self.atom()?;
        if let Some((_, span)) = head.time {
            let message = format!("the head of a `{word}` rule cannot have a suffix");
            let finding =
                Diagnostic::at(codes::MISPLACED_SHORTHAND, span, message, "expected no `@`");
            let help =
                format!("the fact holds in the step that takes it: `{word} put(X) :- item(X);`");
            return Err(self.report(finding.help(help)));
        }
        let has_body = self.accept(TokenKind::Arrow) || self.accept(TokenKind::LeftArrow);
        let (body, closing_comments) = if has_body { self.body()? } else { Default::default() };
        Ok(ItemKind::Rule(Box::new(Rule {
            shorthand: Some(shorthand),
            head,
            body,
            closing_comments,
        })))
    }

    fn timely(&mut self) -> Parsed<Declaration> {
        if self.ends_after_word() {
            return Ok(Declaration::Timely(self.previous_span()));
        }
        self.advance();
        Err(self.unexpected("`;`", "`timely;` applies to all timers and takes no arguments"))
    }

    /// Whether `assume (` starts an `assume` declaration. This is so if an operator follows the
    /// closing parenthesis, which is not possible after an atom.
    fn starts_assumption(&self) -> bool {
        self.word() == "assume" && self.is_operand()
    }

    /// Whether a name with parentheses is at the cursor, and an operator follows them. An atom is
    /// never followed by one.
    pub(super) fn is_operand(&self) -> bool {
        if self.kind_ahead(1) != TokenKind::LeftParen {
            return false;
        }
        let mut depth = 0usize;
        for ahead in 1.. {
            match self.kind_ahead(ahead) {
                TokenKind::LeftParen => depth += 1,
                TokenKind::RightParen => depth = depth.saturating_sub(1),
                TokenKind::Semicolon | TokenKind::End => return false,
                _ => {}
            }
            if depth == 0 {
                return self.kind_ahead(ahead + 1).is_operator();
            }
        }
        false
    }

    /// Whether the cursor is at a declaration.
    ///
    /// A word such as `output` starts a declaration only before a name, a constant, a string or an
    /// end mark. In `output(X) :- …` it is the name of a relation. Before an end mark, it is a
    /// declaration that lacks its names.
    fn starts_declaration(&self) -> bool {
        self.starts_assumption()
            || DECLARATIONS.contains(&self.word())
                && matches!(
                    self.kind_ahead(1),
                    TokenKind::Identifier
                        | TokenKind::Unknown
                        | TokenKind::String
                        | TokenKind::Integer
                        | TokenKind::Minus
                        | TokenKind::Semicolon
                        | TokenKind::Dot
                )
    }

    fn include(&mut self) -> Parsed<StringLiteral> {
        self.advance();
        let token = self.expect(
            TokenKind::String,
            "a file name in quotes",
            "write `include \"file.ded\";`",
        )?;
        Ok(StringLiteral { value: unescape(self.text_of(token)), span: token.span(self.file) })
    }

    fn nodes(&mut self) -> Parsed<Declaration> {
        self.advance();
        let members = self.list(Self::member_of_network)?;
        let node = |member: &Member| {
            if let Member::Node(node) = member { Some(node.clone()) } else { None }
        };
        let nodes: Option<Vec<Term>> = members.iter().map(node).collect();
        Ok(nodes.map_or(Declaration::Roles(members), Declaration::Nodes))
    }

    fn member_of_network(&mut self) -> Parsed<Member> {
        const HELP: &str = "a role needs a lower-case name and a size: `nodes replica[3];`";
        if self.kind_ahead(1) != TokenKind::LeftBracket {
            return self.constant("a node").map(Member::Node);
        }
        if self.kind() == TokenKind::Identifier && is_variable(self.word()) {
            return Err(self.unexpected("the name of a role", HELP));
        }
        let name = self.name("the name of a role", HELP)?;
        self.advance();
        let size = self.constant("a number of nodes")?;
        self.expect(TokenKind::RightBracket, "`]`", HELP)?;
        Ok(Member::Role(name, size))
    }

    /// Parses an integer or a symbol.
    pub(super) fn constant(&mut self, what: &str) -> Parsed<Term> {
        let expected = format!("{what}: an integer or a symbol");
        let term =
            self.term(&expected, "a symbol starts with a lower-case letter or is in quotes")?;
        let (found, help) = match term.kind {
            TermKind::Variable(_) | TermKind::Anonymous => (
                "a variable",
                "write a symbol that starts with an upper-case letter or `_` in quotes",
            ),
            TermKind::Unknown(_) => (
                "an unknown constant",
                "only the columns of facts can have unknown constants, not the network",
            ),
            _ => return Ok(term),
        };
        let message = format!("expected {expected}, found {found}");
        Err(self.report(
            Diagnostic::at(codes::NOT_A_CONSTANT, term.span, message, format!("this is {found}"))
                .help(help),
        ))
    }

    pub(super) fn names(&mut self) -> Parsed<Vec<Name>> {
        self.advance();
        self.list(|parser| {
            parser.name(
                "the name of a relation",
                "name the relations without their columns: `output p, q;`",
            )
        })
    }

    /// Parses `never r`, `finally r` or `finally never r`. In `finally never;`, `never` is the name
    /// of a relation.
    fn property(&mut self) -> Parsed<Declaration> {
        let kind = if self.word() == "reachable" {
            PropertyKind::Reachable
        } else if self.word() == "never" {
            if self.kind_ahead(2) == TokenKind::Identifier {
                self.advance();
                let help = "write `finally never r;` if `r` may have facts for some time, and `never r;` otherwise";
                return Err(self.unexpected("the name of a relation", help));
            }
            PropertyKind::Never
        } else if self.text_of(self.tokens[(self.at + 1).min(self.tokens.len() - 1)]) == "never"
            && self.kind_ahead(2) == TokenKind::Identifier
        {
            self.advance();
            PropertyKind::FinallyNever
        } else {
            PropertyKind::Finally
        };
        Ok(Declaration::Property(kind, self.names()?))
    }

    /// Reads a declaration that has only its word. Returns false, and reads nothing, if something
    /// follows the word.
    fn ends_after_word(&mut self) -> bool {
        let ends = matches!(self.kind_ahead(1), TokenKind::Semicolon | TokenKind::Dot);
        if ends {
            self.advance();
        }
        ends
    }

    fn serial(&mut self) -> Parsed<Declaration> {
        if self.ends_after_word() {
            return Ok(Declaration::Serial(Vec::new()));
        }
        self.advance();
        self.list(|parser| parser.constant("a node")).map(Declaration::Serial)
    }

    fn drift(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "say how many steps a node can be ahead of another: `drift 1;`";
        self.advance();
        self.term("a number of steps", HELP).map(Declaration::Drift)
    }

    fn inputs(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the relation and its columns: `input r(loc, value);`";
        self.advance();
        self.list(|parser| {
            let relation = parser.name("the name of a relation", HELP)?;
            parser.expect(TokenKind::LeftParen, "`(`", HELP)?;
            let columns = match parser.kind() {
                TokenKind::RightParen => Vec::new(),
                _ => parser.list(|p| p.name("the name of a column", HELP))?,
            };
            parser.expect(TokenKind::RightParen, "`,` or `)`", HELP)?;
            Ok((relation, columns))
        })
        .map(Declaration::Input)
    }

    fn keys(&mut self) -> Parsed<Declaration> {
        self.advance();
        const HELP: &str = "write its columns, with `_` for those outside the key: `key r(K, _);`";
        self.list(|parser| parser.atom_with_columns(HELP)).map(Declaration::Key)
    }

    /// Parses an atom of a declaration. `help` is for a name without columns.
    fn atom_with_columns(&mut self, help: &str) -> Parsed<Atom> {
        if self.kind() == TokenKind::Identifier && self.kind_ahead(1) != TokenKind::LeftParen {
            self.advance();
            return Err(self.unexpected("`(` and the columns", help));
        }
        self.atom()
    }

    fn seal(&mut self) -> Parsed<Declaration> {
        self.advance();
        let left = self.atom_with_columns(
            "say which facts are complete, and when: `seal member(E, _) :- closed(E);`",
        )?;
        if !matches!(self.kind(), TokenKind::Arrow | TokenKind::LeftArrow) {
            let help = "say when no more facts come: `seal member(E, _) :- closed(E);`";
            return Err(self.unexpected("`:-`", help));
        }
        self.advance();
        let right = self.atom()?;
        Ok(Declaration::Seal(Box::new(left), Box::new(right)))
    }

    fn constants(&mut self) -> Parsed<Declaration> {
        const HELP: &str =
            "give the value a name that starts with a lower-case letter: `const quorum = 2;`";
        self.advance();
        self.list(|parser| {
            if parser.kind() == TokenKind::Identifier && is_variable(parser.word()) {
                return Err(parser.unexpected("the name of a value", HELP));
            }
            let name = parser.name("the name of a value", HELP)?;
            parser.expect(TokenKind::Equal, "`=`", HELP)?;
            Ok((name, parser.constant("a value")?))
        })
        .map(Declaration::Const)
    }

    fn message(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the columns in lower case: `message append(leader, term);`";
        self.advance();
        let name = self.name("the name of a message", HELP)?;
        self.expect(TokenKind::LeftParen, "`(`", HELP)?;
        let columns = match self.kind() {
            TokenKind::RightParen => Vec::new(),
            _ => self.list(|parser| parser.name("the name of a column", HELP))?,
        };
        self.expect(TokenKind::RightParen, "`,` or `)`", HELP)?;
        Ok(Declaration::Message(name, columns))
    }

    fn table(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the columns; those before `->` identify a row: `table account(owner -> balance);`";
        self.advance();
        let name = self.name("the name of a relation", HELP)?;
        self.expect(TokenKind::LeftParen, "`(`", HELP)?;
        let keys = match self.kind() {
            TokenKind::Minus => Vec::new(),
            _ => self.list(|parser| parser.name("the name of a column", HELP))?,
        };
        let columns = if self.accept(TokenKind::Minus) {
            self.expect(TokenKind::Greater, "`->`", HELP)?;
            self.list(|parser| parser.name("the name of a column", HELP))?
        } else {
            Vec::new()
        };
        self.expect(TokenKind::RightParen, "`,`, `->` or `)`", HELP)?;
        Ok(Declaration::Table(Table { name, keys, columns }))
    }

    fn lattice(&mut self) -> Parsed<Declaration> {
        const HELP: &str =
            "name the columns, and say how the last one merges: `lattice votes(Poll, Who: set);`";
        self.advance();
        let name = self.name("the name of a relation or a type", HELP)?;
        if self.accept(TokenKind::Equal) {
            return self.own_type(name);
        }
        self.expect(TokenKind::LeftParen, "`(`", HELP)?;
        let mut keys = self.list(|parser| parser.name("the name of a column", HELP))?;
        self.expect(TokenKind::Colon, "`:` and a type", HELP)?;
        let merge = self.merge_type()?;
        self.expect(TokenKind::RightParen, "`)`", "only the last column merges")?;
        let column = keys.pop().expect("a list has at least one element");
        Ok(Declaration::Lattice(Lattice { name, keys, column, merge }))
    }

    /// Parses the definition of a type: its fields, or its order.
    fn own_type(&mut self, name: Name) -> Parsed<Declaration> {
        const HELP: &str = "name the fields, `(Time, Values: set)`, or order the values, `read < all, write < all`";
        if self.accept(TokenKind::LeftParen) {
            let fields = self.list(|parser| {
                Ok((parser.name("the name of a field", HELP)?, parser.type_after_colon()?))
            })?;
            self.expect(TokenKind::RightParen, "`,` or `)`", HELP)?;
            return Ok(Declaration::Record(name, fields));
        }
        let chains = self.list(|parser| {
            let mut chain = vec![parser.constant("a value")?];
            while parser.accept(TokenKind::Less) {
                chain.push(parser.constant("a value")?);
            }
            Ok(chain)
        })?;
        Ok(Declaration::Order(name, chains))
    }

    fn type_after_colon(&mut self) -> Parsed<Option<MergeType>> {
        if self.accept(TokenKind::Colon) { self.merge_type().map(Some) } else { Ok(None) }
    }

    fn clause(&mut self) -> Parsed<Declaration> {
        const HELP: &str =
            "write its parameters and its result: `monotone half(N: max): max = N / 2;`";
        let kind = ClauseKind::ALL
            .into_iter()
            .find(|kind| kind.name() == self.word())
            .expect("a word of a clause");
        self.advance();
        let name = self.name("the name of a type or a function", HELP)?;
        self.expect(TokenKind::LeftParen, "`(`", HELP)?;
        let typed = self.list(|parser| {
            Ok((Argument::Expr(parser.expression()?), parser.type_after_colon()?))
        })?;
        self.expect(TokenKind::RightParen, "`,` or `)`", HELP)?;
        let result = self.type_after_colon()?;
        self.expect(TokenKind::Equal, "`=`", HELP)?;
        let value = [Argument::Expr(self.expression()?)];
        let conditions = if self.accept(TokenKind::Arrow) { self.body()?.0 } else { Vec::new() };
        let (parameters, types) = typed.into_iter().unzip();
        Ok(Declaration::Clause(Box::new(Clause {
            kind,
            name,
            parameters,
            types,
            result,
            value,
            conditions,
        })))
    }

    fn merge_type(&mut self) -> Parsed<MergeType> {
        self.nested_type(0)
    }

    fn nested_type(&mut self, depth: usize) -> Parsed<MergeType> {
        const HELP: &str =
            "the types are `max`, `min`, `bool`, `set`, `map<…>` and `dom<…>`, such as `map<max>`";
        let name = self.name("a type", HELP)?;
        let mut arguments = Vec::new();
        if self.accept(TokenKind::Less) {
            if depth == MAX_NESTING {
                let message =
                    format!("expected a type with at most {MAX_NESTING} levels, found more");
                let finding = Diagnostic::at(
                    codes::NESTING_TOO_DEEP,
                    name.span,
                    message,
                    "nested too deeply",
                );
                return Err(self.report(finding.help("use tuples as the keys of one map")));
            }
            arguments = self.list(|parser| parser.nested_type(depth + 1))?;
            self.expect(TokenKind::Greater, "`,` or `>`", HELP)?;
        }
        Ok(MergeType { name, arguments })
    }

    fn assumptions(&mut self) -> Parsed<Declaration> {
        self.advance();
        self.list(|parser| {
            let left = parser.expression()?;
            let Some(comparator) = parser.comparator_ahead() else {
                return Err(parser.unexpected(
                    "a comparison",
                    "compare unknown constants, `assume ?a != ?b;`, or exclude inputs, `assume never p(#A), q(#A);`",
                ));
            };
            parser.pass_comparator();
            let right = parser.expression()?;
            Ok(Assumption { left, comparator, right })
        })
        .map(Declaration::Assume)
    }

    fn possible_fact(&mut self) -> Parsed<ItemKind> {
        self.advance();
        let head = self.atom()?;
        if !matches!(self.kind(), TokenKind::Arrow | TokenKind::LeftArrow) {
            return Ok(ItemKind::Fact(Fact { maybe: true, atom: head }));
        }
        if !matches!(head.time, None | Some((Time::At(1), _))) {
            let help = "`maybe` with a body takes `@1` or no suffix; for an input that can come in any step, use `may`";
            return Err(self.unexpected("`;` after a fact that may be given", help));
        }
        self.advance();
        let (body, closing_comments) = self.body()?;
        Ok(ItemKind::Rule(Box::new(Rule {
            shorthand: Some(Shorthand::Maybe),
            head,
            body,
            closing_comments,
        })))
    }

    fn convergence(&mut self) -> Parsed<Declaration> {
        let relations = self.names()?;
        if self.word() != "among" {
            return Ok(Declaration::Converge(relations, None));
        }
        self.advance();
        let role = self.name(
            "the name of a role",
            "say which nodes must agree: `converge value among replica;`",
        )?;
        Ok(Declaration::Converge(relations, Some(role)))
    }

    pub(super) fn name(&mut self, expected: &str, help: &str) -> Parsed<Name> {
        let token = self.expect(TokenKind::Identifier, expected, help)?;
        Ok(Name { text: self.text_of(token).to_string(), span: token.span(self.file) })
    }

    /// Parses one or more elements, separated by commas.
    pub(super) fn list<T>(
        &mut self,
        mut element: impl FnMut(&mut Self) -> Parsed<T>,
    ) -> Parsed<Vec<T>> {
        let mut list = vec![element(self)?];
        while self.accept(TokenKind::Comma) {
            list.push(element(self)?);
        }
        Ok(list)
    }

    /// Reads the end mark of an item.
    ///
    /// If the end mark is missing and the next item starts here, this reports the missing end mark
    /// and returns false. The item stays in the tree.
    pub(super) fn end_mark(&mut self, kind: &ItemKind) -> Parsed<bool> {
        if self.at_end_mark() {
            self.advance();
            return Ok(true);
        }
        let next_item = match self.kind() {
            TokenKind::End => true,
            TokenKind::Identifier => {
                self.kind_ahead(1) == TokenKind::LeftParen || self.starts_declaration()
            }
            _ => false,
        };
        let expected = match kind {
            ItemKind::Include(_) => "`;` after the file name",
            ItemKind::Declaration(_) => "`,` or `;` after the declaration",
            ItemKind::Fact(atom) if atom.atom.time.is_none() => "`;`, `@` or `:-` after the atom",
            ItemKind::Fact(_) => "`;` or `:-` after the atom",
            ItemKind::Rule(_) => "`,` or `;` after the body",
        };
        if !next_item {
            return Err(self.unexpected(expected, self.habit_at_end(kind).unwrap_or(END_HELP)));
        }
        let after = self.previous_span();
        let found = self.found();
        self.report(
            Diagnostic::at(
                codes::MISSING_END,
                after,
                format!("expected {expected}, found {found}"),
                "expected `;`",
            )
            .help(END_HELP),
        );
        Ok(false)
    }
}
