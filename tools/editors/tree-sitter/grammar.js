// The syntax of Dedalus, for editors that use Tree-sitter.

const list = (rule) => seq(rule, repeat(seq(",", rule)));

const declarations = [
  "nodes", "output", "input", "event", "choice", "never", "finally", "durable", "serial", "causal", "drift", "assume",
  "key", "const", "keep", "timely", "history", "reachable",
];

const aspects = ["earlier", "kept", "latest", "flying", "sent", "ever", "once"];

// All words that start an item or a literal. They are also names of relations and symbols.
const words = [
  ...declarations, "include", "table", "message", "lattice", "join", "function", "monotone", "morphism", "seal", "maybe",
  "delete", "may", "must", "converge", "fifo", "timer", "shared", "fixed", "ring", "forall", "lemma", "rank", ...aspects,
  "connection", "exclusive",
];

module.exports = grammar({
  name: "dedalus",

  extras: ($) => [/[\s\uFEFF]/, $.comment],

  word: ($) => $.identifier,

  conflicts: ($) => [
    [$.declaration, $._name], [$._kind, $._name], [$._kind, $.property], [$.forall, $._name], [$._literals, $._expression],
  ],

  rules: {
    program: ($) => repeat(seq($._item, choice(";", "."))),

    _item: ($) =>
      choice($.include, $.declaration, $.lemma, $.rank, $.converge, $.fifo, $.connection, $.timer, $.table, $.message, $.lattice, $.clause, $.seal, $.may, $.must, $.property, $.rule, $.fact),

    include: ($) => seq("include", $.string),

    declaration: ($) =>
      prec.dynamic(-1, seq(choice(...declarations), optional($._kind), optional(list($._declared)))),

    _kind: () => choice("never", "shared", "once", "fixed", "ring", "nodes"),

    _declared: ($) => choice($._expression, $.comparison, $.role, $.negation, $.member),

    lemma: ($) => seq("lemma", optional("finally"), "never", $._literals),

    rank: ($) => seq("rank", field("head", $.atom), $._body),

    aspect: ($) => seq(choice(...aspects), $.atom, optional(seq("from", $._constant)), optional(seq("at", $._constant))),

    converge: ($) => seq("converge", list($._name), optional(seq("among", field("role", $._name)))),

    fifo: ($) => seq("fifo", optional(seq(list($._name), optional(seq("by", field("column", $._name)))))),

    connection: ($) => seq(optional("exclusive"), "connection", $._constant, ",", $._constant),

    timer: ($) =>
      seq(
        "timer",
        choice(list(seq($._name, repeat(seq("<", $._name)))), seq($.atom, "awaits", $.atom, optional(seq("while", $.atom)))),
      ),

    role: ($) => seq(field("name", $._name), "[", field("size", $._expression), "]"),

    message: ($) => seq("message", $.identifier, "(", optional($._names), ")"),
    table: ($) => seq("table", $.identifier, "(", optional($._names), optional(seq("->", $._names)), ")"),

    _names: ($) => list($.identifier),

    lattice: ($) =>
      seq(
        "lattice",
        $.identifier,
        choice($._fields, seq("=", choice($._fields, list(seq($._constant, repeat(seq("<", $._constant))))))),
      ),

    _fields: ($) => seq("(", list(seq($.identifier, optional($._merge))), ")"),

    _merge: ($) => seq(":", $.type),

    type: ($) => seq($.identifier, optional(seq("<", list($.type), ">"))),

    clause: ($) =>
      seq(
        choice("join", "function", "monotone", "morphism"),
        $.identifier,
        "(",
        list(seq($._expression, optional($._merge))),
        ")",
        optional($._merge),
        "=",
        $._expression,
        optional($._body),
      ),

    seal: ($) => seq("seal", $.atom, $._arrow, $.atom),

    fact: ($) => seq(optional("maybe"), $.atom),

    rule: ($) => seq(optional(choice("once", "delete", "maybe")), field("head", $.atom), $._body),

    property: ($) => seq(choice("never", seq("finally", optional("never")), "reachable"), field("head", $.atom), $._body),

    may: ($) => seq("may", optional(field("limit", choice($.integer, $._name))), field("head", $.atom), optional($._body)),

    must: ($) => seq("must", field("head", $.atom), optional($._body)),

    _body: ($) => seq($._arrow, $._literals),

    _literals: ($) => list(choice($.atom, $.aspect, $.negation, $.exact, $.comparison, $.member, $.forall)),

    forall: ($) => seq("forall", "(", $._literals, "=>", $._literals, ")"),

    _arrow: ($) => choice(":-", "<-", "←"),

    negation: ($) => seq(choice("notin", "not", "!", "¬"), choice($.atom, $.aspect, $.member, seq("(", $._literals, ")"))),

    exact: ($) => seq("exact", $.atom),

    comparison: ($) => seq($._expression, choice("==", "=", "!=", "<", "<=", ">", ">="), $._expression),

    member: ($) => seq($._expression, "in", $._expression),

    atom: ($) =>
      seq(field("name", $._name), "(", optional(list($._argument)), ")", optional(field("time", $.time))),

    time: ($) => seq("@", choice("next", "async", $.integer, $.identifier)),

    _argument: ($) => choice($.location, $.column, $.aggregate, $._expression),

    location: ($) => seq("#", choice($._constant, $.unknown)),

    column: ($) => seq($._name, ":", choice($.aggregate, $._expression)),

    aggregate: ($) => seq($.identifier, "<", choice($.identifier, seq("(", list($.identifier), ")")), optional(seq(";", list($.identifier))), ">"),

    _expression: ($) => choice($._name, $.unknown, $.integer, $.string, $.atom, $.operation, $.tuple, $.set, $.comprehension),

    operation: ($) =>
      choice(
        prec.left(1, seq($._expression, "|", $._expression)),
        prec.left(2, seq($._expression, "&", $._expression)),
        prec.left(3, seq($._expression, "..", $._expression)),
        prec.left(4, seq($._expression, choice("+", "-"), $._expression)),
        prec.left(5, seq($._expression, choice("*", "/", "%"), $._expression)),
        prec(6, seq("-", $._expression)),
      ),

    tuple: ($) => seq("(", list($._expression), ")"),

    set: ($) => seq("{", optional(list(seq($._expression, optional(seq(":", $._expression))))), "}"),

    comprehension: ($) => seq("{", $._expression, optional(seq(":", $._expression)), "for", $._literals, "}"),

    _constant: ($) => choice($._name, $.string, seq(optional("-"), $.integer)),

    _name: ($) => choice($.identifier, ...words.map((word) => alias(word, $.identifier))),

    identifier: () => /[A-Za-z_][A-Za-z0-9_?]*([.@][A-Za-z0-9_?]+)*/,

    unknown: () => /\?[A-Za-z_][A-Za-z0-9_?]*/,

    integer: () => /[0-9]+/,

    string: () => /"([^"\\\n]|\\.)*"/,

    comment: () => choice(/\/\/[^\n]*/, /\/\*[^*]*\*+([^/*][^*]*\*+)*\//),
  },
});
