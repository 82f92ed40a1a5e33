// Starts the extension as VS Code does, with the real language server. `WATERSHED` names the command.

const assert = require("node:assert/strict");
const { rmSync } = require("node:fs");
const { dirname } = require("node:path");
const { after, before, test } = require("node:test");
const { commands, diagnostics, open, pages, providers, vscode } = require("./host.js");
const extension = require("../dist/extension.js");

const uri = "file:///nowhere/register.ded";
const text = `nodes c1, c2, reg;
output value, got;
client(#c1, red)@1;
client(#c2, blue)@1;
write(#reg, V)@async :- client(#C, V);
overwritten() :- write(_);
value(V)@next :- write(V);
value(V)@next :- value(V), notin overwritten();
got(X) :- wriet(X);
`;
const { token } = new vscode.CancellationTokenSource();
let document;

const until = async (what, found) => {
  for (let tries = 0; tries < 1200; tries++) {
    const value = found();
    if (value) return value;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  assert.fail(`no ${what}`);
};

before(async () => {
  await extension.activate({ subscriptions: [] });
  document = open(uri, text);
});

after(() => extension.deactivate());

test("errors appear", async () => {
  const [found] = await until("diagnostics", () => diagnostics.get(uri));
  assert.match(found.message, /wriet/);
  assert.equal(found.range.start.line, 8);
});

test("the server answers about names", async () => {
  const provider = await until("hover", () => providers.get("registerHoverProvider"));
  const hover = await provider.provideHover(document, new vscode.Position(1, 8), token);
  assert.match([hover.contents].flat()[0].value, /value\(V\)/);
  const definitions = providers.get("registerDefinitionProvider");
  const found = await definitions.provideDefinition(document, new vscode.Position(1, 8), token);
  assert.equal([found].flat()[0].range.start.line, 6);
});

test("a missing command is reported with its setting", async (context) => {
  context.mock.method(vscode.workspace, "getConfiguration", () => ({ get: () => "/nowhere/watershed" }));
  const { mock } = context.mock.method(vscode.window, "showErrorMessage");
  await extension.activate({ subscriptions: [] });
  assert.match(mock.calls[0].arguments[0], /watershed\.path/);
});

test("the code lens opens the answer", async () => {
  const lenses = providers.get("registerCodeLensProvider");
  const repaired = open("file:///nowhere/repaired.ded", text.replace("wriet", "write"));
  const [{ command }] = await lenses.provideCodeLenses(repaired, token);
  assert.equal(command.title, "Check");
  const answer = await commands.get(command.command)(...command.arguments);
  const [page] = await until("page", () => pages.length && pages);
  assert.match(page, /<title>diffluent: /);
  rmSync(dirname(vscode.Uri.parse(answer.page).fsPath), { recursive: true });
});
