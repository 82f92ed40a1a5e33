// Starts `watershed lsp` for Dedalus files, and shows its answer pages. The language server does everything else.

const { execFile } = require("node:child_process");
const { readFile } = require("node:fs/promises");
const { promisify } = require("node:util");
const { Uri, ViewColumn, window, workspace } = require("vscode");
const { LanguageClient } = require("vscode-languageclient/node");

let client, panel;

// The page opens beside the program. A browser could not read its file if the workspace is on another machine.
const showDocument = async ({ uri }) => {
  const html = await readFile(Uri.parse(uri).fsPath, "utf8");
  if (!panel) {
    const options = { enableScripts: true, localResourceRoots: [] };
    panel = window.createWebviewPanel("watershed.answer", "Watershed", ViewColumn.Beside, options);
    panel.onDidDispose(() => (panel = undefined));
  }
  panel.webview.html = html;
  panel.reveal();
  return { success: true };
};

exports.activate = async () => {
  const command = workspace.getConfiguration("watershed").get("path") || "watershed";
  try {
    await promisify(execFile)(command, ["--version"]);
  } catch ({ code }) {
    const fix = 'Install Watershed, or set "watershed.path" to its file. Then reload the window.';
    window.showErrorMessage(`Cannot run "${command}" (${code}). ${fix}`);
    return;
  }
  client = new LanguageClient("watershed", "Watershed", { command, args: ["lsp"] }, {
    documentSelector: [{ language: "dedalus" }],
    synchronize: { fileEvents: workspace.createFileSystemWatcher("**/*.ded") },
    middleware: { window: { showDocument } },
  });
  await client.start();
};

exports.deactivate = () => client?.stop();
