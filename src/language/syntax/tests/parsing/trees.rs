//! Creates random syntax trees as the parser would return them, with equal spans.

use proptest::collection::vec;
use proptest::prelude::*;
use syntax::aggregate::AggregateFunction;
use syntax::ast::*;
use syntax::source::{FileId, Span};

const NOWHERE: Span = Span { file: FileId(0), start: 0, end: 0 };

fn identifier() -> impl Strategy<Value = String> {
    prop_oneof![
        "[a-z][a-zA-Z0-9_?]{0,5}",
        "[a-z]([.@][a-z0-9]){1,2}",
        prop::sample::select(vec![
            "nodes", "output", "include", "notin", "not", "count", "next", "loop"
        ])
        .prop_map(String::from),
        prop::sample::select(vec!["timer", "timely", "history", "reachable", "may"])
            .prop_map(String::from),
    ]
}

fn variable() -> impl Strategy<Value = String> {
    "[A-Z_][a-zA-Z0-9_?]{0,4}".prop_filter("anonymous", |word| word != "_")
}

fn name(text: impl Strategy<Value = String>) -> impl Strategy<Value = Name> {
    text.prop_map(|text| Name { text, span: NOWHERE })
}

fn relation() -> impl Strategy<Value = Name> {
    name(prop_oneof![4 => identifier().boxed(), 1 => variable().boxed()])
}

fn constant() -> impl Strategy<Value = TermKind> {
    prop_oneof![
        any::<i64>().prop_map(TermKind::from),
        (-3i64..4).prop_map(TermKind::from),
        Just(TermKind::from(i64::MIN)),
        identifier().prop_map(TermKind::from),
        "(?s).{0,6}".prop_map(TermKind::from),
        "[\\\\\"nut{}/*.;\\n\\t\u{1b}]{0,6}".prop_map(TermKind::from),
    ]
}

fn term_kind() -> impl Strategy<Value = TermKind> {
    prop_oneof![
        constant(),
        variable().prop_map(TermKind::Variable),
        Just(TermKind::Anonymous),
        Just(TermKind::OwnNode),
        Just(TermKind::from("self".to_string()))
    ]
}

fn term(kind: impl Strategy<Value = TermKind>) -> impl Strategy<Value = Term> {
    kind.prop_map(|kind| Term { kind, span: NOWHERE })
}

fn expr() -> impl Strategy<Value = Expr> {
    use BinaryOperator::{Add, Divide, Multiply, Remainder, Subtract};
    let leaf = term_kind().prop_map(|kind| Expr { kind: ExprKind::Term(kind), span: NOWHERE });
    let operator = prop::sample::select(vec![Add, Subtract, Multiply, Divide, Remainder]);
    leaf.prop_recursive(6, 24, 2, move |inner| {
        prop_oneof![
            inner.clone().prop_map(|e| ExprKind::Negate(Box::new(e))),
            (operator.clone(), inner.clone(), inner).prop_map(|(o, l, r)| ExprKind::Binary(
                o,
                Box::new(l),
                Box::new(r)
            )),
        ]
        .prop_map(|kind| Expr { kind, span: NOWHERE })
    })
}

/// Creates the value of a constant or the size of a role.
fn constant_expr() -> impl Strategy<Value = Expr> {
    let leaf = || constant().prop_map(|kind| Expr { kind: ExprKind::Term(kind), span: NOWHERE });
    let operator = prop::sample::select(vec![BinaryOperator::Add, BinaryOperator::Divide]);
    let computed = (operator, leaf(), leaf()).prop_map(|(operator, left, right)| Expr {
        kind: ExprKind::Binary(operator, Box::new(left), Box::new(right)),
        span: NOWHERE,
    });
    prop_oneof![leaf(), computed]
}

fn set_term() -> impl Strategy<Value = Expr> {
    let apply =
        |function, operands| Expr { kind: ExprKind::Apply(function, operands), span: NOWHERE };
    let leaf = prop_oneof![
        vec(expr(), 0..3).prop_map(move |elements| apply(Function::Set, elements)),
        vec(expr(), 2).prop_map(move |ends| apply(Function::Range, ends)),
    ];
    let operators = vec![Function::Join, Function::Intersection, Function::Difference];
    leaf.prop_recursive(3, 8, 2, move |inner| {
        (prop::sample::select(operators.clone()), vec(inner, 2))
            .prop_map(move |(function, operands)| apply(function, operands))
    })
}

fn argument() -> impl Strategy<Value = Argument> {
    let aggregate = (
        prop::sample::select(&AggregateFunction::ALL[..]),
        vec(name(variable()), 1..3),
        vec(name(variable()), 0..3),
    )
        .prop_map(|(function, mut variables, keys)| {
            if function == AggregateFunction::Sum {
                variables.truncate(1);
            }
            Aggregate { function, variables, keys, span: NOWHERE }
        });
    prop_oneof![5 => expr().prop_map(Argument::Expr), 1 => aggregate.prop_map(|aggregate| Argument::Aggregate(Box::new(aggregate)))]
}

fn atom() -> impl Strategy<Value = Atom> {
    let time = prop_oneof![
        Just(Time::Next),
        Just(Time::Async),
        any::<u64>().prop_map(Time::At),
        variable().prop_map(Time::Variable),
    ];
    let location = prop::option::of(term(term_kind()));
    let named = prop_oneof![3 => Just(Vec::new()), 1 => vec((relation(), argument()), 1..3)];
    (relation(), location, vec(argument(), 0..4), named, prop::option::of(time)).prop_map(
        |(name, location, arguments, named, time)| Atom {
            exact: false,
            name,
            location,
            arguments,
            named,
            time: time.map(|time| (time, NOWHERE)),
            span: NOWHERE,
        },
    )
}

/// Creates comments that follow a token. A comment after a `//` comment is on a later line.
fn comments(most: usize) -> impl Strategy<Value = Vec<Comment>> {
    let spacing =
        prop::sample::select(vec![Spacing::SameLine, Spacing::NewLine, Spacing::AfterEmptyLine]);
    let text = prop_oneof!["//( [a-z;*/]{1,5}){0,2}", "/\\*[a-z \n;/]{0,6}\\*/"]
        .prop_filter("closed at its end only", |text| !text.starts_with("/*/") || text.len() > 4);
    vec((text, spacing), 0..most).prop_map(|list| {
        let mut after_line = false;
        list.into_iter()
            .map(|(text, spacing)| {
                let spacing = if after_line && spacing == Spacing::SameLine {
                    Spacing::NewLine
                } else {
                    spacing
                };
                after_line = text.starts_with("//");
                Comment { text, spacing, span: NOWHERE }
            })
            .collect()
    })
}

fn comparator() -> impl Strategy<Value = Comparator> {
    use Comparator::{Eq, Ge, Gt, Le, Lt, Ne};
    prop::sample::select(vec![Eq, Ne, Lt, Le, Gt, Ge])
}

fn literal() -> impl Strategy<Value = Literal> {
    let kind = prop_oneof![
        3 => atom().prop_map(LiteralKind::Positive),
        1 => atom().prop_map(LiteralKind::Negative),
        1 => (expr(), comparator(), expr()).prop_map(|(l, c, r)| LiteralKind::Comparison(l, c, r)),
        1 => (expr(), set_term()).prop_map(|(element, set)| LiteralKind::NonMember(element, set)),
    ];
    let kind = kind.prop_recursive(2, 4, 2, |inner| {
        let side =
            vec(inner.prop_map(|kind| Literal { kind, span: NOWHERE, leading: Vec::new() }), 1..3);
        let comprehension =
            (expr(), prop::option::of(expr()), side.clone()).prop_map(|(element, value, body)| {
                let comprehension = Comprehension { element, value, body };
                Expr { kind: ExprKind::Comprehension(Box::new(comprehension)), span: NOWHERE }
            });
        prop_oneof![
            (side.clone(), side).prop_map(|(left, right)| LiteralKind::Forall(left, right)),
            (expr(), comprehension).prop_map(|(left, right)| LiteralKind::Member(left, right)),
        ]
    });
    (kind, prop_oneof![3 => Just(Vec::new()).boxed(), 1 => comments(3).boxed()])
        .prop_map(|(kind, leading)| Literal { kind, span: NOWHERE, leading })
}

fn item_kind() -> impl Strategy<Value = ItemKind> {
    let names = || vec(relation(), 1..4);
    let input = vec((relation(), vec(relation(), 0..3)), 1..3);
    prop_oneof![
        1 => "(?s).{0,8}".prop_map(|value| ItemKind::Include(StringLiteral { value, span: NOWHERE })),
        1 => vec(term(constant()), 1..4).prop_map(|nodes| ItemKind::Declaration(Declaration::Nodes(nodes))),
        1 => names().prop_map(|list| ItemKind::Declaration(Declaration::Output(list))),
        4 => environment(),
        1 => names().prop_map(|list| ItemKind::Declaration(Declaration::Event(list))),
        1 => names().prop_map(|list| ItemKind::Declaration(Declaration::Choice(list))),
        1 => (prop::sample::select(PropertyKind::ALL.to_vec()), names())
            .prop_map(|(kind, list)| ItemKind::Declaration(Declaration::Property(kind, list))),
        1 => input.prop_map(|list| ItemKind::Declaration(Declaration::Input(list))),
        3 => (atom(), prop::bool::weighted(0.2)).prop_map(|(atom, maybe)| ItemKind::Fact(Fact { maybe, atom })),
        1 => vec((expr(), comparator(), expr()), 1..3).prop_map(|list| {
            let assumptions = list.into_iter().map(|(left, comparator, right)| Assumption { left, comparator, right });
            ItemKind::Declaration(Declaration::Assume(assumptions.collect()))
        }),
        5 => (atom(), vec(literal(), 1..4), prop_oneof![3 => Just(Vec::new()).boxed(), 1 => comments(3).boxed()])
            .prop_map(|(head, body, closing_comments)| {
                ItemKind::Rule(Box::new(Rule { shorthand: None, head, body, closing_comments }))
            }),
        1 => (shorthand(), atom(), vec(literal(), 1..4)).prop_map(|(shorthand, head, body)| {
            ItemKind::Rule(Box::new(Rule { shorthand: Some(shorthand), head, body, closing_comments: Vec::new() }))
        }),
        1 => (relation(), vec(relation(), 0..3), vec(relation(), 0..3))
            .prop_map(|(name, keys, columns)| ItemKind::Declaration(Declaration::Table(Table { name, keys, columns }))),
        1 => vec((name("[a-z][a-z0-9]{1,3}"), constant_expr()), 1..3)
            .prop_map(|list| ItemKind::Declaration(Declaration::Const(list))),
        1 => vec(atom(), 1..3).prop_map(|atoms| ItemKind::Declaration(Declaration::Key(atoms))),
        1 => (atom(), atom()).prop_map(|(left, right)| {
            ItemKind::Declaration(Declaration::Seal(Box::new(left), Box::new(right)))
        }),
    ]
}

/// Creates roles, timers, history, and the rules after `may`, `must` and the words of properties.
fn environment() -> impl Strategy<Value = ItemKind> {
    let role = || {
        (name(identifier()), constant_expr())
            .prop_map(|(name, size)| NetworkMember::Role(name, size))
    };
    let members = || vec(prop_oneof![role(), term(constant()).prop_map(NetworkMember::Node)], 0..3);
    let declaration = prop_oneof![
        (members(), role(), members()).prop_map(|(before, role, after)| Declaration::Roles(
            [before, vec![role], after].concat()
        )),
        vec(vec(relation(), 1..4), 1..4).prop_map(Declaration::Timer),
        vec(relation(), 0..3).prop_map(Declaration::Causal),
        (vec(relation(), 1..3), prop::option::of(relation()))
            .prop_map(|(names, column)| Declaration::Fifo(names, column)),
        vec(relation(), 1..4).prop_map(Declaration::History),
        Just(Declaration::Timely(NOWHERE)),
        (term(constant()), term(constant()), any::<bool>()).prop_map(|(a, b, is_exclusive)| {
            Declaration::Connection(Connection { ends: [a, b], is_exclusive })
        }),
        (untimed_atom(), untimed_atom(), prop::option::of(untimed_atom())).prop_map(
            |(timer, request, condition)| {
                Declaration::AwaitingTimer(Box::new(AwaitingTimer { timer, request, condition }))
            }
        ),
        (vec(relation(), 1..3), prop::option::of(relation()))
            .prop_map(|(names, role)| Declaration::Converge(names, role)),
        premise(),
    ];
    let word = prop_oneof![
        prop::option::of(term(constant())).prop_map(Shorthand::May),
        Just(Shorthand::Must),
        prop::sample::select(PropertyKind::ALL.to_vec()).prop_map(Shorthand::Property),
    ];
    let input = (word, atom(), vec(literal(), 0..3)).prop_map(|(word, head, body)| {
        let lacks_body = matches!(word, Shorthand::Property(_)) && body.is_empty();
        let word = if lacks_body { Shorthand::Must } else { word };
        let shorthand = Some(word);
        let head = Atom { time: None, ..head };
        ItemKind::Rule(Box::new(Rule { shorthand, head, body, closing_comments: Vec::new() }))
    });
    prop_oneof![declaration.prop_map(ItemKind::Declaration), input]
}

fn untimed_atom() -> impl Strategy<Value = Atom> {
    atom().prop_map(|atom| Atom { time: None, ..atom })
}

fn premise() -> impl Strategy<Value = Declaration> {
    let body =
        || vec(literal().prop_map(|literal| Literal { leading: Vec::new(), ..literal }), 1..4);
    let premise = prop_oneof![
        body().prop_map(Premise::Never),
        vec(relation(), 1..3).prop_map(Premise::Shared),
        vec(relation(), 1..3).prop_map(Premise::Once),
        vec(relation(), 1..3).prop_map(Premise::Fixed),
        relation().prop_map(Premise::Ring),
        vec(term(constant()), 1..3).prop_map(Premise::Nodes),
    ];
    let lemma = body().prop_filter("with such a group, it would be a hint", |body| {
        let text: String = body.iter().map(Literal::to_string).collect();
        !["forall", "not(", "notin("].iter().any(|start| text.contains(start))
    });
    prop_oneof![premise.prop_map(Declaration::Premise), lemma.prop_map(Declaration::Lemma)]
}

fn shorthand() -> impl Strategy<Value = Shorthand> {
    prop_oneof![Just(Shorthand::Once), Just(Shorthand::Delete)]
}

/// Creates comments of which the first starts on its own line.
fn on_own_line(most: usize) -> impl Strategy<Value = Vec<Comment>> {
    comments(most).prop_map(|mut list| {
        if let Some(first) = list.first_mut()
            && first.spacing == Spacing::SameLine
        {
            first.spacing = Spacing::NewLine;
        }
        list
    })
}

/// Creates comments at the end of a line.
fn trailing() -> impl Strategy<Value = Vec<Comment>> {
    comments(3).prop_map(|mut list| {
        let whole =
            list.iter().position(|c| c.text.starts_with("//")).map_or(list.len(), |at| at + 1);
        list.truncate(whole);
        list.iter_mut().for_each(|comment| comment.spacing = Spacing::SameLine);
        list
    })
}

fn item() -> impl Strategy<Value = Item> {
    (item_kind(), on_own_line(3), trailing(), any::<bool>()).prop_map(
        |(kind, leading, trailing, spaced)| Item {
            kind,
            span: NOWHERE,
            leading,
            trailing,
            follows_empty_line: spaced,
        },
    )
}

/// Creates a random syntax tree.
pub(super) fn ast() -> impl Strategy<Value = Ast> {
    (vec(item(), 0..5), on_own_line(3)).prop_map(|(mut items, mut closing_comments)| {
        // The first item of a file has no empty line before it.
        match items.first_mut() {
            Some(Item { leading, follows_empty_line: spaced, .. }) => match leading.first_mut() {
                Some(comment) => comment.spacing = Spacing::NewLine,
                None => *spaced = false,
            },
            None => {
                if let Some(comment) = closing_comments.first_mut() {
                    comment.spacing = Spacing::NewLine;
                }
            }
        }
        Ast { items, closing_comments }
    })
}
