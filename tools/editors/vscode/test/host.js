// Stands in for VS Code: it loads the extension, opens files, and records what the extension registers and shows.

const Module = require("node:module");
const { createTextDocument, createVSCodeMock } = require("jest-mock-vscode");

const disposable = { dispose() {} };
const vscode = createVSCodeMock({ fn: (run) => run ?? (() => disposable) });

// The features that the extension registers, such as `registerHoverProvider`.
const providers = new Map();
for (const name of Object.keys(vscode.languages).filter((name) => name.startsWith("register"))) {
  vscode.languages[name] = (_files, provider) => {
    providers.set(name, provider);
    return disposable;
  };
}

const diagnostics = new Map();
vscode.languages.createDiagnosticCollection = () => ({
  set: (uri, found) => diagnostics.set(uri.toString(), found),
  delete: (uri) => diagnostics.delete(uri.toString()),
  clear: () => diagnostics.clear(),
  dispose() {},
});
vscode.languages.match = (selector, document) => [selector].flat().some((one) => one.language === document.languageId);

const commands = new Map();
vscode.commands.registerCommand = (name, run) => {
  commands.set(name, run);
  return disposable;
};

const opened = new vscode.EventEmitter();
const changed = new vscode.EventEmitter();
vscode.workspace.onDidOpenTextDocument = opened.event;
vscode.workspace.onDidChangeTextDocument = changed.event;
vscode.workspace.getConfiguration = () => ({ get: (name) => (name === "path" ? process.env.WATERSHED : undefined) });
const watcher = { onDidCreate: () => disposable, onDidChange: () => disposable, onDidDelete: () => disposable };
vscode.workspace.createFileSystemWatcher = () => ({ ...watcher, ...disposable });
const log = () => {};
const levels = { trace: log, debug: log, info: log, warn: log, error: log, onDidChangeLogLevel: () => disposable };
vscode.window.createOutputChannel = () => ({ append: log, appendLine: log, show: log, ...levels, ...disposable });

const pages = [];
vscode.env = { appName: "test", language: "en" };
vscode.window.createWebviewPanel = () => {
  const webview = {};
  return { webview, onDidDispose: () => disposable, reveal: () => pages.push(webview.html) };
};
vscode.l10n = { t: (text) => text };

vscode.CancellationTokenSource = class {
  token = { isCancellationRequested: false, onCancellationRequested: new vscode.EventEmitter().event };
  cancel() {
    this.token.isCancellationRequested = true;
  }
  dispose() {}
};
vscode.Hover = class {
  constructor(contents, range) {
    Object.assign(this, { contents, range });
  }
};

// The client also derives classes from those that this stand-in does not have.
const complete = new Proxy(vscode, { get: (known, name) => (name in known ? known[name] : class {}) });
const load = Module._load;
Module._load = (name, ...rest) => (name === "vscode" ? complete : load(name, ...rest));

exports.open = (uri, text) => {
  const document = createTextDocument(vscode.Uri.parse(uri), text, "dedalus");
  vscode.workspace.textDocuments = [document];
  opened.fire(document);
  return document;
};

Object.assign(exports, { vscode, providers, diagnostics, commands, pages });
