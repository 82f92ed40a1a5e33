//! Writes the text and the options of a program that the test checks.

use super::program::{
    Atom, Awaits, COLLECTED, Comparison, Comprehension, Fact, Given, HERE, Links, Literal, NOWHERE,
    Node, OWN_NODE, Program, Property, Relation, Rule, RuleKind, Storage, Term, Value,
};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const COLUMNS: [&str; 3] = ["k", "v", "w"];
/// The names of the variables in [`COLLECTED`]. The expansion would like to use the second.
const COLLECTIONS: [&str; 2] = ["Whole", "_Set"];

fn list(items: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    items.into_iter().map(|item| item.as_ref().to_string()).collect::<Vec<_>>().join(", ")
}

fn nodes(nodes: impl IntoIterator<Item = Node>) -> String {
    list(nodes.into_iter().map(|node| NODES[node]))
}

fn suffix(step: Option<u8>) -> String {
    step.map(|step| format!("@{step}")).unwrap_or_default()
}

fn value(shown: &Value) -> String {
    match shown {
        Value::Integer(integer) => integer.to_string(),
        Value::Node(node) => NODES[*node].to_string(),
        Value::Pair(pair) => format!("({}, {})", value(&pair.0), value(&pair.1)),
        Value::Set(elements) => format!("{{{}}}", list(elements.iter().map(value))),
        Value::Map(entries) => {
            let entries = entries.iter().map(|(key, of)| format!("{}: {}", value(key), value(of)));
            format!("{{{}}}", list(entries))
        }
    }
}

impl Program {
    /// Returns the text of the program.
    pub fn text(&self) -> String {
        let network = format!("nodes {}", nodes(0..self.nodes));
        let mut items =
            vec![if self.has_role { network.replace("n1, n2", "n[2]") } else { network }];
        if self.spelling.constants {
            items.push("const one = 1, boss = n2".to_string());
        }
        items.extend(self.restrictions().0);
        items.extend(self.links.iter().flat_map(|links| self.links(links)));
        items.extend(self.timely.then(|| "timely".to_string()));
        items.extend(
            self.least.map(|least| format!("assume ?v >= {}", self.term(&Term::Integer(least)))),
        );
        items.extend(self.excludes_symbols.then(|| "assume ?v < 100".to_string()));
        items.extend(self.relations.iter().flat_map(|relation| self.declarations(relation)));
        items.extend(self.facts.iter().map(|given| self.given(given)));
        if let Some((rule, step)) = &self.maybe_rule {
            items.push(format!(
                "maybe {}",
                self.rule(rule).replace(" :-", &format!("{} :-", suffix(*step)))
            ));
        }
        // The order of rules must not matter, so Watershed does not get the order of evaluation.
        items.extend(self.rules.iter().rev().map(|rule| self.rule(rule)));
        items.iter().map(|item| format!("{item};\n")).collect()
    }

    /// Returns the options that belong to the program.
    pub fn options(&self) -> Vec<String> {
        let mut options = self.restrictions().1;
        let limits = [
            ("omissions", self.faults.omissions),
            ("crashes", self.faults.crashes),
            ("restarts", self.faults.restarts),
            ("duplications", self.faults.duplications),
            ("disconnects", self.faults.disconnects),
        ];
        options.extend(
            limits
                .iter()
                .filter(|(_, limit)| *limit > 0)
                .map(|(kind, limit)| format!("--{kind}={limit}")),
        );
        options.extend(self.faulty.map(|node| format!("--faulty={}", NODES[node])));
        if let Some(valuation) = self.valuation {
            let constant =
                self.has_unknown_constant().then(|| format!("?v == {}", valuation.value));
            let written =
                self.maybe().map(|given| self.given(&Given { maybe: false, ..given.clone() }));
            let derived = self
                .possible_facts()
                .into_iter()
                .map(|(fact, step)| self.fact(&fact) + &suffix(step));
            let signed = |(bit, fact): (usize, String)| {
                if valuation.present >> bit & 1 == 1 { fact } else { format!("notin {fact}") }
            };
            let facts = written.into_iter().chain(derived).enumerate().map(signed);
            options.push(format!("--valuation={}", list(constant.into_iter().chain(facts))));
        }
        options
    }

    /// Returns a fact as answers spell it.
    pub fn fact(&self, fact: &Fact) -> String {
        let arguments =
            [format!("#{}", NODES[fact.node])].into_iter().chain(fact.values.iter().map(value));
        format!("{}({})", self.relations[fact.relation].name, list(arguments))
    }

    /// Returns the declarations and the options for the restrictions.
    fn restrictions(&self) -> (Vec<String>, Vec<String>) {
        let (mut declarations, mut options) = (Vec::new(), Vec::new());
        let mut add = |declaration: String, option: Option<String>| match option {
            Some(option) if self.spelling.by_option => options.push(option),
            _ => declarations.push(declaration),
        };
        if self.serial.len() == self.nodes {
            add("serial".to_string(), Some("--delivery=one".to_string()));
        } else if !self.serial.is_empty() {
            add(format!("serial {}", nodes(self.serial.iter().copied())), None);
        }
        let names = |relations: &[usize]| {
            list(relations.iter().map(|&relation| &self.relations[relation].name))
        };
        let sorted = Vec::from_iter(self.sorted.iter().map(|&(relation, _)| relation));
        for connection in &self.connections {
            // The option would replace `causal`.
            let has_option = connection.is_empty() && self.causal.is_none();
            if connection.is_empty() || *connection != sorted {
                let option = has_option.then(|| "--network=fifo".to_string());
                add(format!("fifo {}", names(connection)), option);
            }
        }
        if !sorted.is_empty() {
            add(format!("fifo {} by index", names(&sorted)), None);
        }
        for &(relation, column) in &self.sorted {
            let Relation { name, columns, .. } = &self.relations[relation];
            let mut columns = COLUMNS[..*columns].to_vec();
            columns[column] = "index";
            add(format!("message {name}({})", list(columns)), None);
        }
        if let Some(causal) = &self.causal {
            let option = causal.is_empty().then(|| "--network=causal".to_string());
            add(format!("causal {}", names(causal)), option);
        }
        for chain in &self.timer_chains {
            add(format!("timer {}", names(chain).replace(", ", " < ")), None);
        }
        if let Some(drift) = self.drift {
            add(format!("drift {drift}"), Some(format!("--drift={drift}")));
        }
        (declarations, options)
    }

    fn links(&self, links: &Links) -> Vec<String> {
        let kind = if links.are_exclusive { "exclusive " } else { "" };
        let pairs = links.pairs.iter().map(|&pair| format!("{kind}connection {}", nodes(pair)));
        let awaits = links.awaits.map(|Awaits { timer, request, condition }| {
            let atom = |relation: usize| format!("{}(X)", self.relations[relation].name);
            let condition = condition.map(|it| format!(" while {}", atom(it))).unwrap_or_default();
            format!("timer {} awaits {}{condition}", atom(timer), atom(request))
        });
        pairs.chain(awaits).collect()
    }

    fn declarations(&self, relation: &Relation) -> Vec<String> {
        let name = &relation.name;
        let words = [
            ("keep", relation.kept),
            ("durable", relation.durable),
            ("output", relation.output),
            ("choice", relation.choice),
        ];
        let mut items: Vec<_> = words
            .iter()
            .filter(|(_, has)| *has)
            .map(|(word, _)| format!("{word} {name}"))
            .collect();
        items.extend(match relation.storage {
            Storage::Plain => None,
            Storage::Table => {
                Some(format!("table {name}(k -> {})", list(&COLUMNS[1..relation.columns])))
            }
            Storage::Max => Some(format!("lattice {name}(V: max)")),
            Storage::Set => Some(format!("lattice {name}(V: set)")),
            Storage::Timer => Some(format!("timer {name}")),
            Storage::History => Some(format!("history {name}")),
        });
        let pattern = |column: usize, term: &Term| {
            list(
                (0..relation.columns)
                    .map(|other| self.term(if other == column { term } else { &Term::Anonymous })),
            )
        };
        let property = relation.property.as_ref().filter(|_| relation.storage != Storage::Table);
        items.extend(property.map(|property| match *property {
            Property::Never => format!("never {name}"),
            Property::Finally => format!("finally {name}"),
            Property::FinallyNever => format!("finally never {name}"),
            Property::Converge => {
                format!("converge {name}{}", if self.has_role { " among n" } else { "" })
            }
            Property::Reachable => format!("reachable {name}"),
            Property::Key(column) => format!("key {name}({})", pattern(column, &Term::Variable(1))),
            Property::Seal(by, constant) => {
                let epoch = constant.map_or(Term::Variable(1), Term::Integer);
                format!(
                    "seal {name}({}) :- {}({})",
                    pattern(0, &epoch),
                    self.relations[by].name,
                    self.term(&epoch)
                )
            }
        }));
        items
    }

    fn given(&self, given: &Given) -> String {
        let maybe = if given.maybe { "maybe " } else { "" };
        let step = suffix(given.step);
        format!("{maybe}{}{step}", self.atom(&given.atom, true))
    }

    fn rule(&self, rule: &Rule) -> String {
        let observes = matches!(rule.kind, RuleKind::Observer | RuleKind::History);
        let located = observes
            || !rule.body.is_empty() && rule.head.location == HERE && self.spelling.by_option;
        let sends = matches!(rule.kind, RuleKind::Async | RuleKind::Once);
        let located = located
            || sends && rule.head.location == HERE
            || self.relations[rule.head.relation].unmarked;
        let head = self.atom(&rule.head, located);
        let head = match rule.kind {
            RuleKind::Deductive | RuleKind::Observer | RuleKind::History => head,
            RuleKind::May(None) if self.is_must(rule) => format!("must {head}"),
            RuleKind::May(None) => format!("may {head}"),
            RuleKind::May(Some(limit)) => {
                format!("may {} {head}", self.term(&Term::Integer(limit.into())))
            }
            RuleKind::Next | RuleKind::Replace => format!("{head}@next"),
            RuleKind::Async => format!("{head}@async"),
            RuleKind::Once => format!("once {head}@async"),
            RuleKind::Delete | RuleKind::Cancel => format!("delete {head}@next"),
            RuleKind::Change(column) => {
                let (key, value) = head.rsplit_once(", ").expect("a key and a value");
                format!("{key}, {}: {value}@next", COLUMNS[column])
            }
        };
        if rule.body.is_empty() {
            return head;
        }
        self.with_body(format!("{head} :- "), &rule.body, located)
    }

    /// Returns `prefix` followed by a body. Inline comprehensions replace their variables in both.
    fn with_body(&self, prefix: String, body: &[Literal], located: bool) -> String {
        let mut inline = Vec::new();
        let mut written = Vec::new();
        for literal in body {
            match literal {
                Literal::Collect(inner) if inner.is_inline => inline.push(inner),
                _ => written.push(self.literal(literal, located)),
            }
        }
        let mut text = prefix + &list(written);
        for inner in inline {
            let name = self.term(&Term::Variable(inner.variable));
            text = text.replace(&name, &self.comprehension(inner, located));
        }
        text
    }

    fn comprehension(&self, inner: &Comprehension, located: bool) -> String {
        let mut element = self.term(&inner.element);
        if let Some(value) = &inner.value {
            element += &format!(": {}", self.term(value));
        }
        self.with_body(format!("{{{element} for "), &inner.body, located) + "}"
    }

    fn literal(&self, literal: &Literal, located: bool) -> String {
        match literal {
            Literal::Positive(atom) => self.atom(atom, located),
            Literal::Exact(atom) => format!("exact {}", self.atom(atom, located)),
            Literal::Negated(atom) => format!("notin {}", self.atom(atom, located)),
            Literal::Forall(left, right) => {
                let [left, right] =
                    [left, right].map(|side| self.with_body(String::new(), side, located));
                format!("forall ({left} => {right})")
            }
            Literal::Collect(inner) => {
                let variable = self.term(&Term::Variable(inner.variable));
                format!("{variable} == {}", self.comprehension(inner, located))
            }
            Literal::Lookup(map, key, value) => {
                format!("at({}, {}) == {}", self.term(map), self.term(key), self.term(value))
            }
            Literal::Element(element, set) => {
                format!("{} in {}", self.term(element), self.term(set))
            }
            Literal::Compare(left, comparison, right) => {
                let sign = match comparison {
                    Comparison::Different => "!=",
                    Comparison::Less => "<",
                    Comparison::AtLeast => ">=",
                };
                format!("{} {sign} {}", self.term(left), self.term(right))
            }
        }
    }

    /// Returns an atom. The location `HERE` is left out, unless `located` is set.
    fn atom(&self, atom: &Atom, located: bool) -> String {
        let name = &self.relations[atom.relation].name;
        let shown = (located || atom.location != HERE)
            && name != "node"
            && atom.location != Term::Node(NOWHERE);
        let shown = shown && !self.relations[atom.relation].unmarked;
        let location = shown.then(|| format!("#{}", self.term(&atom.location)));
        format!(
            "{name}({})",
            list(location.into_iter().chain(atom.terms.iter().map(|term| self.term(term))))
        )
    }

    fn term(&self, term: &Term) -> String {
        match term {
            Term::Integer(1) if self.spelling.constants => "one".to_string(),
            Term::Node(1) if self.spelling.constants => "boss".to_string(),
            Term::Variable(OWN_NODE) => "self".to_string(),
            Term::Variable(variable) if COLLECTED.contains(variable) => {
                COLLECTIONS[variable - COLLECTED[0]].to_string()
            }
            Term::Variable(variable) => self.spelling.variables[*variable].to_string(),
            Term::Anonymous => "_".to_string(),
            Term::Integer(integer) => integer.to_string(),
            Term::Node(node) => NODES[*node].to_string(),
            Term::Unknown => "?v".to_string(),
            Term::Pair(pair) => format!("({}, {})", self.term(&pair.0), self.term(&pair.1)),
            Term::Singleton(element) => format!("{{{}}}", self.term(element)),
            Term::Count(counted) => format!("count<{}>", self.term(counted)),
            Term::Size(set) => format!("size({})", self.term(set)),
        }
    }
}
