// Checks the colors of a program.

const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { test } = require("node:test");
const { loadWASM, OnigScanner, OnigString } = require("vscode-oniguruma");
const { INITIAL, parseRawGrammar, Registry } = require("vscode-textmate");

const file = join(__dirname, "../syntaxes/dedalus.tmLanguage.json");

test("each word has its scope", async () => {
  await loadWASM(readFileSync(require.resolve("vscode-oniguruma/release/onig.wasm")));
  const createOnigScanner = (patterns) => new OnigScanner(patterns);
  const onigLib = { createOnigScanner, createOnigString: (text) => new OnigString(text) };
  const loadGrammar = async () => parseRawGrammar(readFileSync(file, "utf8"), file);
  const grammar = await new Registry({ onigLib: Promise.resolve(onigLib), loadGrammar }).loadGrammar("source.dedalus");
  const scopes = (line) => {
    const { tokens } = grammar.tokenizeLine(line, INITIAL);
    const words = tokens.map((token) => [line.slice(token.startIndex, token.endIndex).trim(), token.scopes.at(-1)]);
    return Object.fromEntries(words.filter(([word]) => word));
  };
  const rule = scopes('seen(#N, count<X>)@next :- got(X, red, 3), notin output(?v, "a // b"); // note');
  for (const [word, scope] of [
    ["seen", "entity.name.function"],
    ["N", "variable.other"],
    ["count", "support.function.aggregate"],
    ["@next", "storage.modifier.time"],
    [":-", "keyword.operator"],
    ["red", "constant.other.symbol"],
    ["3", "constant.numeric"],
    ["notin", "keyword.operator.word"],
    ["output", "entity.name.function"],
    ["?v", "variable.parameter.unknown"],
    ["a // b", "string.quoted.double"],
    ["// note", "comment.line.double-slash"],
  ]) {
    assert.equal(rule[word], `${scope}.dedalus`, word);
  }
  assert.equal(scopes("output seen;").output, "keyword.other.dedalus");
  for (const line of ["connection a, b;", "timer retry;", "timely;", "history seen;", "reachable done;", "may 2 put(X) :- item(X);"]) {
    assert.equal(scopes(line)[line.match(/\w+/)[0]], "keyword.other.dedalus", line);
  }
  assert.equal(scopes("may(X) :- item(X);").may, "entity.name.function.dedalus");
  assert.equal(scopes("nodes replica[3], lock;").replica, "entity.name.function.dedalus");
  assert.equal(scopes("finally never bad;")["finally never"], "keyword.other.dedalus");
});
