//! Parses declarations. The method for each kind starts after its keyword, and stops before the
//! final `;` or `.`.

use super::atom::is_variable;
use super::{MAX_NESTING, Parsed, Parser};
use crate::ast::{
    Argument, Assumption, Atom, AwaitingTimer, Clause, ClauseKind, Connection, Declaration,
    ExpectedFacts, Expr, Lattice, MergeType, Name, NetworkMember, Table, Term,
};
use crate::diagnostic::{Diagnostic, codes};
use crate::token::TokenKind;

impl Parser<'_> {
    /// Parses the declaration whose `keyword` has just been consumed.
    pub(super) fn declaration(&mut self, keyword: &str) -> Parsed<Declaration> {
        match keyword {
            "nodes" => self.network(),
            "input" => self.inputs(),
            "output" => self.outputs(),
            "event" => self.relation_names().map(Declaration::Event),
            "rank" => self.rank(),
            "choice" => self.relation_names().map(Declaration::Choice),
            "durable" => self.relation_names().map(Declaration::Durable),
            "timer" if self.at_awaiting_timer() => self.awaiting_timer(),
            "timer" => self.list(Self::timer_chain).map(Declaration::Timer),
            "history" => self.relation_names().map(Declaration::History),
            "keep" => self.relation_names().map(Declaration::Keep),
            "timely" => self.timely(),
            "serial" if self.at_end_mark() => Ok(Declaration::Serial(Vec::new())),
            "serial" => self.node_names().map(Declaration::Serial),
            "fifo" if self.at_end_mark() => Ok(Declaration::Fifo(Vec::new(), None)),
            "fifo" => self.ordered_messages(),
            "connection" => self.connection(false),
            "exclusive" => self.exclusive_connection(),
            "causal" if self.at_end_mark() => Ok(Declaration::Causal(Vec::new())),
            "causal" => self.relation_names().map(Declaration::Causal),
            "drift" => self.drift(),
            "converge" => self.convergence(),
            "assume" if self.at_premise() => self.premise().map(Declaration::Premise),
            "assume" => self.list(Self::assumption).map(Declaration::Assume),
            "lemma" => self.lemma(),
            "key" => self.keys(),
            "seal" => self.seal(),
            "const" => self.list(Self::const_definition).map(Declaration::Const),
            "message" => self.message(),
            "table" => self.table(),
            "lattice" => self.lattice(),
            "join" => self.clause(ClauseKind::Join),
            "function" => self.clause(ClauseKind::Function),
            "monotone" => self.clause(ClauseKind::Monotone),
            "morphism" => self.clause(ClauseKind::Morphism),
            _ => unreachable!("the keyword `{keyword}` has no parser"),
        }
    }

    pub(super) fn relation_names(&mut self) -> Parsed<Vec<Name>> {
        const HELP: &str = "name the relations without their columns: `output p, q;`";
        self.list(|parser| parser.name("the name of a relation", HELP))
    }

    /// Parses `p, q`, or `p = expected, q`.
    fn outputs(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the relations without their columns: `output p, q;`";
        let outputs = self.list(|parser| {
            Ok((parser.name("the name of a relation", HELP)?, parser.expected_facts()?))
        })?;
        if outputs.iter().all(|(_, expected)| *expected == ExpectedFacts::Unstated) {
            Ok(Declaration::Output(outputs.into_iter().map(|(name, _)| name).collect()))
        } else {
            Ok(Declaration::Outcomes(outputs))
        }
    }

    fn expected_facts(&mut self) -> Parsed<ExpectedFacts> {
        const HELP: &str = "name a relation that has the expected facts, `output p = expected;`, \
            or say that there are none, `output p = {};`";
        if !self.accept(TokenKind::Equal) {
            return Ok(ExpectedFacts::Unstated);
        }
        if self.accept(TokenKind::LeftBrace) {
            self.expect(TokenKind::RightBrace, "`}`", HELP)?;
            return Ok(ExpectedFacts::Empty);
        }
        self.name("the name of a relation", HELP).map(ExpectedFacts::Of)
    }

    pub(super) fn node_names(&mut self) -> Parsed<Vec<Term>> {
        self.list(|parser| parser.constant("a node"))
    }

    fn column_names(&mut self, help: &str) -> Parsed<Vec<Name>> {
        self.list(|parser| parser.name("the name of a column", help))
    }

    /// Parses `(leader, term)` or `()`.
    fn parenthesized_columns(&mut self, help: &str) -> Parsed<Vec<Name>> {
        self.expect(TokenKind::LeftParen, "`(`", help)?;
        if self.accept(TokenKind::RightParen) {
            return Ok(Vec::new());
        }
        let columns = self.column_names(help)?;
        self.expect(TokenKind::RightParen, "`,` or `)`", help)?;
        Ok(columns)
    }

    /// Parses the nodes and roles after `nodes`.
    fn network(&mut self) -> Parsed<Declaration> {
        let members = self.list(Self::member_of_network)?;
        let mut nodes = Vec::new();
        for member in &members {
            match member {
                NetworkMember::Node(node) => nodes.push(node.clone()),
                NetworkMember::Role(..) => return Ok(Declaration::Roles(members)),
            }
        }
        Ok(Declaration::Nodes(nodes))
    }

    fn member_of_network(&mut self) -> Parsed<NetworkMember> {
        const HELP: &str = "a role needs a lower-case name and a size: `nodes replica[3];`";
        if self.kind_ahead(1) != TokenKind::LeftBracket {
            return self.constant("a node").map(NetworkMember::Node);
        }
        if self.kind() == TokenKind::Identifier && is_variable(self.word()) {
            return Err(self.unexpected("the name of a role", HELP));
        }
        let name = self.name("the name of a role", HELP)?;
        self.advance();
        let size = self.arithmetic("a number of nodes", HELP)?;
        self.expect(TokenKind::RightBracket, "`]`", HELP)?;
        Ok(NetworkMember::Role(name, size))
    }

    fn inputs(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the relation and its columns: `input r(loc, value);`";
        let inputs = self.list(|parser| {
            let relation = parser.name("the name of a relation", HELP)?;
            Ok((relation, parser.parenthesized_columns(HELP)?))
        })?;
        Ok(Declaration::Input(inputs))
    }

    /// Parses `retry`, or `trust < hold`.
    fn timer_chain(&mut self) -> Parsed<Vec<Name>> {
        const HELP: &str = "name timers without their columns, and put a shorter one before `<`: \
                            `timer retry, trust < hold;`";
        let mut chain = vec![self.name("the name of a timer", HELP)?];
        while self.accept(TokenKind::Less) {
            chain.push(self.name("the name of a longer timer", HELP)?);
        }
        if self.kind() == TokenKind::Greater {
            return Err(self.unexpected("`<`", HELP));
        }
        Ok(chain)
    }

    /// Whether the name at the cursor is followed by its columns or by `awaits`.
    fn at_awaiting_timer(&self) -> bool {
        self.is_call_ahead(0) || self.word_ahead(1) == "awaits"
    }

    /// Parses `timeout(J) awaits ask(J) while queued(J)`.
    fn awaiting_timer(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "write `timer retry;` without columns, but all columns with `awaits`: \
                            `timer timeout(J) awaits ask(J);` or `timer t() awaits ping();`";
        let timer = self.atom_with_columns(HELP)?;
        if !self.accept_word("awaits") {
            return Err(self.unexpected("`awaits`", HELP));
        }
        let request = self.atom_with_columns(HELP)?;
        let has_condition = self.accept_word("while");
        let condition = has_condition.then(|| self.atom_with_columns(HELP)).transpose()?;
        Ok(Declaration::AwaitingTimer(Box::new(AwaitingTimer { timer, request, condition })))
    }

    fn exclusive_connection(&mut self) -> Parsed<Declaration> {
        if !self.accept_word("connection") {
            return Err(self.unexpected("`connection`", "write `exclusive connection a, b;`"));
        }
        self.connection(true)
    }

    /// Parses the two ends of a connection.
    fn connection(&mut self, is_exclusive: bool) -> Parsed<Declaration> {
        const HELP: &str = "name two nodes or roles, as in `connection client, server;`, or one \
                            role twice to connect its members";
        let first = self.constant("a node or a role")?;
        self.expect(TokenKind::Comma, "`,` and the other end", HELP)?;
        let ends = [first, self.constant("a node or a role")?];
        Ok(Declaration::Connection(Connection { ends, is_exclusive }))
    }

    /// Parses `append, commit`, or `append by index`.
    fn ordered_messages(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the messages and then their column: `fifo append by index;`";
        if self.word() == "by" && self.kind_ahead(1) == TokenKind::Identifier {
            return Err(self.unexpected("the name of a relation", HELP));
        }

        let relations = self.relation_names()?;
        if self.word() != "by" {
            return Ok(Declaration::Fifo(relations, None));
        }
        self.advance();
        let column = self.name("the name of a column", HELP)?;
        Ok(Declaration::Fifo(relations, Some(column)))
    }

    fn timely(&mut self) -> Parsed<Declaration> {
        if !self.at_end_mark() {
            let help = "`timely;` applies to all timers and takes no arguments";
            return Err(self.unexpected("`;`", help));
        }
        Ok(Declaration::Timely(self.previous_span()))
    }

    fn drift(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "say how many steps a node can be ahead of another: `drift 1;`";
        self.term("a number of steps", HELP).map(Declaration::Drift)
    }

    fn convergence(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "say which nodes must agree: `converge value among replica;`";
        let relations = self.relation_names()?;
        let role = if self.accept_word("among") {
            Some(self.name("the name of a role", HELP)?)
        } else {
            None
        };
        Ok(Declaration::Converge(relations, role))
    }

    /// Parses a comparison of unknown constants, such as `?a != ?b`.
    fn assumption(&mut self) -> Parsed<Assumption> {
        let left = self.expression()?;
        let Some(comparator) = self.peek_comparator() else {
            let help = if self.word() == "in" {
                "give bounds, `assume ?v >= 1, ?v <= 3;`, or exclude the other values of an \
                 input, `assume never color(C), C != red, C != blue;`"
            } else {
                "compare unknown constants, `assume ?a != ?b;`, or exclude inputs, \
                 `assume never p(#A), q(#A);`"
            };
            return Err(self.unexpected("a comparison", help));
        };
        self.skip_comparator();
        let right = self.expression()?;
        Ok(Assumption { left, comparator, right })
    }

    fn keys(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "write its columns, with `_` for those outside the key: `key r(K, _);`";
        self.list(|parser| parser.atom_with_columns(HELP)).map(Declaration::Key)
    }

    fn seal(&mut self) -> Parsed<Declaration> {
        let help = "say which facts are complete, and when: `seal member(E, _) :- closed(E);`";
        let sealed = self.atom_with_columns(help)?;
        self.expect_arrow("say when no more facts come: `seal member(E, _) :- closed(E);`")?;
        let condition = self.atom()?;
        Ok(Declaration::Seal(Box::new(sealed), Box::new(condition)))
    }

    /// Parses an atom of a declaration. `help` is shown if the columns are missing.
    fn atom_with_columns(&mut self, help: &str) -> Parsed<Atom> {
        if self.kind() == TokenKind::Identifier && self.kind_ahead(1) != TokenKind::LeftParen {
            self.advance();
            return Err(self.unexpected("`(` and the columns", help));
        }
        self.atom()
    }

    fn const_definition(&mut self) -> Parsed<(Name, Expr)> {
        const HELP: &str =
            "give the value a name that starts with a lower-case letter: `const quorum = 2;`";
        if self.kind() == TokenKind::Identifier && is_variable(self.word()) {
            return Err(self.unexpected("the name of a value", HELP));
        }
        let name = self.name("the name of a value", HELP)?;
        self.expect(TokenKind::Equal, "`=`", HELP)?;
        Ok((name, self.arithmetic("a value", super::foreign_syntax::ONE_VALUE)?))
    }

    /// Parses an integer, a symbol, or arithmetic with these, such as `n / 2 + 1`.
    fn arithmetic(&mut self, expected: &str, help: &str) -> Parsed<Expr> {
        let opens = matches!(self.kind(), TokenKind::LeftBrace | TokenKind::LeftParen);
        let has_operator = self.kind() == TokenKind::Minus || self.kind_ahead(1).is_operator();
        if !opens && !has_operator && !self.is_call_ahead(0) {
            let Term { kind, span } = self.constant(expected)?;
            return Ok(kind.expr(span));
        }

        let expr = self.expression()?;
        let Some(span) = expr.first_non_arithmetic() else { return Ok(expr) };
        let message = format!("expected {expected}, found `{expr}`");
        let label = "not an integer, a symbol or arithmetic";
        Err(self.report(Diagnostic::at(codes::UNEXPECTED_TOKEN, span, message, label).help(help)))
    }

    fn message(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the columns in lower case: `message append(leader, term);`";
        let name = self.name("the name of a message", HELP)?;
        Ok(Declaration::Message(name, self.parenthesized_columns(HELP)?))
    }

    fn table(&mut self) -> Parsed<Declaration> {
        const HELP: &str = "name the columns; those before `->` identify a row: \
            `table account(owner -> balance);`, or `table busy();` for a flag";
        let name = self.name("the name of a relation", HELP)?;
        self.expect(TokenKind::LeftParen, "`(`", HELP)?;

        // The lexer reads `->` as two tokens.
        let keys = match self.kind() {
            TokenKind::Minus | TokenKind::RightParen => Vec::new(),
            _ => self.column_names(HELP)?,
        };
        let mut columns = Vec::new();
        if self.accept(TokenKind::Minus) {
            self.expect(TokenKind::Greater, "`->`", HELP)?;
            columns = self.column_names(HELP)?;
        }
        self.expect(TokenKind::RightParen, "`,`, `->` or `)`", HELP)?;
        Ok(Declaration::Table(Table { name, keys, columns }))
    }

    /// Parses a relation whose last column merges or, if `=` follows the name, a type.
    fn lattice(&mut self) -> Parsed<Declaration> {
        const HELP: &str =
            "name the columns, and say how the last one merges: `lattice votes(Poll, Who: set);`";
        let name = self.name("the name of a relation or a type", HELP)?;
        if self.accept(TokenKind::Equal) {
            return self.type_definition(name);
        }

        self.expect(TokenKind::LeftParen, "`(`", HELP)?;
        let mut keys = self.column_names(HELP)?;
        let column = keys.pop().expect("a list has at least one element");
        self.expect(TokenKind::Colon, "`:` and a type", HELP)?;
        let merge = self.merge_type()?;
        self.expect(TokenKind::RightParen, "`)`", "only the last column merges")?;
        Ok(Declaration::Lattice(Lattice { name, keys, column, merge }))
    }

    /// Parses the definition of a type: its fields, or its order.
    fn type_definition(&mut self, name: Name) -> Parsed<Declaration> {
        const HELP: &str = "name the fields, `(Time, Values: set)`, or order the values, \
            `read < all, write < all`";
        if self.accept(TokenKind::LeftParen) {
            let fields = self.list(|parser| {
                Ok((parser.name("the name of a field", HELP)?, parser.optional_type_annotation()?))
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

    /// Parses a clause of a user-defined join or function.
    fn clause(&mut self, kind: ClauseKind) -> Parsed<Declaration> {
        const HELP: &str =
            "write its parameters and its result: `monotone half(N: max): max = N / 2;`";
        let name = self.name("the name of a type or a function", HELP)?;
        self.expect(TokenKind::LeftParen, "`(`", HELP)?;
        let typed_parameters = self.list(|parser| {
            let pattern = Argument::Expr(parser.expression()?);
            Ok((pattern, parser.optional_type_annotation()?))
        })?;
        let (parameters, types) = typed_parameters.into_iter().unzip();
        self.expect(TokenKind::RightParen, "`,` or `)`", HELP)?;
        let result = self.optional_type_annotation()?;

        self.expect(TokenKind::Equal, "`=`", HELP)?;
        let value = [Argument::Expr(self.expression()?)];
        let conditions = if self.accept(TokenKind::Arrow) {
            let (literals, _closing_comments) = self.body()?;
            literals
        } else {
            Vec::new()
        };

        let clause = Clause { kind, name, parameters, types, result, value, conditions };
        Ok(Declaration::Clause(Box::new(clause)))
    }

    fn optional_type_annotation(&mut self) -> Parsed<Option<MergeType>> {
        if self.accept(TokenKind::Colon) { self.merge_type().map(Some) } else { Ok(None) }
    }

    fn merge_type(&mut self) -> Parsed<MergeType> {
        self.nested_type(0)
    }

    /// Parses a type that is inside `depth` pairs of angle brackets.
    fn nested_type(&mut self, depth: usize) -> Parsed<MergeType> {
        const HELP: &str =
            "the types are `max`, `min`, `bool`, `set`, `map<…>` and `dom<…>`, such as `map<max>`";
        let name = self.name("a type", HELP)?;
        let mut arguments = Vec::new();
        if self.accept(TokenKind::Less) {
            if depth == MAX_NESTING {
                let message =
                    format!("expected a type with at most {MAX_NESTING} levels, found more");
                let error = Diagnostic::at(
                    codes::NESTING_TOO_DEEP,
                    name.span,
                    message,
                    "nested too deeply",
                );
                return Err(self.report(error.help("use tuples as the keys of one map")));
            }
            arguments = self.list(|parser| parser.nested_type(depth + 1))?;
            self.expect(TokenKind::Greater, "`,` or `>`", HELP)?;
        }
        Ok(MergeType { name, arguments })
    }
}
