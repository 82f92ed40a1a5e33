"use strict";
// The page keeps the program and the run, and sends both with each request. Text from a program or a link becomes only
// text nodes here. The HTML of a run comes from the server, which escapes all names.
const $ = (id) => document.getElementById(id);
const element = (tag, properties, ...children) => {
  const made = Object.assign(document.createElement(tag), properties);
  for (const child of children.flat()) made.append(child);
  return made;
};
// Backticks mark code, except in the symbols of a program, which have quotes.
const prose = (text) => /"[^"]*`[^"]*"/.test(text) ? [text] : text.split(/`([^`]*)`/).map((part, index) => index % 2 ? element("code", {}, part) : part);
const paragraph = (className, text) => element("p", { className }, prose(text));

const MAX_LINK_BYTES = 4 << 20;
// A link without a version has the first.
const LINK_VERSION = 1;
const fields = [...$("options").querySelectorAll("[name]")];
const options = () => Object.fromEntries(fields.filter((field) => field.value).map((field) => [field.name, field.value]));
const valuationField = fields.find((field) => field.name === "valuation");
let loadedValuation = ""; // the values of unknown inputs that came with the run of a verdict
let files = []; // pairs of a name and a text
let following = []; // the names of the files that follow the first on the command line
const columns = new Map(); // whether to show the state of a relation, if the user has chosen
let place = { schedule: "", at: 0 };
let earlier = [], later = []; // places for undo and redo
const file = () => files[$("file").selectedIndex];

// Requests. A panel has one request at a time. The server ends the process of a request that is aborted.
const pending = {};
const isBusy = (panel) => $(panel).getAttribute("aria-busy") === "true";
const expire = (panel) => {
  pending[panel]?.abort();
  $(panel).setAttribute("aria-busy", "true");
};

const post = async (path, body, signal) => {
  try {
    const response = await fetch(path, { method: "POST", body: JSON.stringify(body), signal });
    return response.ok ? await response.json() : { failure: await response.text() };
  } catch {
    return { failure: "Lost the connection to the server. Restart `watershed serve`." };
  }
};

const ask = async (panel, walk, show) => {
  expire(panel);
  const { signal } = (pending[panel] = new AbortController());
  // A run needs values for unknown inputs, but the verdict is always about all values.
  const { valuation, ...others } = options();
  const answer = await post("/ask", { files, following, options: walk ? { valuation, ...others } : others, walk }, signal);
  if (signal.aborted) return;
  await show(answer);
  if (!signal.aborted) $(panel).setAttribute("aria-busy", "false");
};

// The editor.
const TOKEN = /(\/\/.*)|("(?:[^"\\]|\\.)*"?)|(@\w+|:-|\bnotin\b|^[a-z]+(?= +[\w"]|;))|(#\w*)/;
const KINDS = [null, "comment", "string", "keyword", "address"];
let diagnostics = [];

const color = () => {
  const token = (text, index) => {
    const className = KINDS[index % KINDS.length];
    return !text ? [] : className ? element("span", { className }, text) : text;
  };
  const rows = [...$("colored").children], lines = $("text").value.split("\n");
  const marks = new Map(diagnostics.filter((found) => found.file === file()[0]).map((found) => [found.line, found.severity]));
  rows.slice(lines.length).forEach((row) => row.remove());
  lines.forEach((line, index) => {
    const className = marks.get(index + 1) ?? "", old = rows[index];
    if (old?.textContent === line && old.className === className) return;
    const row = element("div", { className }, line.split(TOKEN).flatMap(token));
    if (old) old.replaceWith(row); else $("colored").append(row);
  });
};

const openFile = (index) => {
  $("file").selectedIndex = index;
  $("text").value = file()[1];
  color();
};

const reveal = (found) => {
  const index = files.findIndex(([name]) => name === found.file);
  if (index < 0) return;
  openFile(index);
  const lines = $("text").value.split("\n");
  const offset = (line, column) => [...lines.slice(0, line - 1), [...(lines[line - 1] ?? "")].slice(0, column - 1).join("")].join("\n").length;
  $("text").focus();
  $("text").setSelectionRange(offset(found.line, found.column), offset(found.end_line, found.end_column));
  $("colored").children[found.line - 1]?.scrollIntoView({ block: "center" });
};

const showDiagnostics = (all = []) => {
  diagnostics = all;
  $("diagnostics").replaceChildren(...all.slice(0, 100).map((found) => {
    const where = found.line ? `, line ${found.line}${files.length > 1 ? ` of ${found.file}` : ""}` : "";
    const title = `${found.severity} ${found.code}${where}: ${found.message}`;
    const button = element("button", { className: found.severity, onclick: () => reveal(found) }, prose(title));
    return element("li", {}, button, found.help.map((help) => paragraph("note", `help: ${help}`)));
  }));
  color();
};

// The verdict.
let report = "";
let hasOwnRun = false;
const showVerdict = ({ verdict, diagnostics, failure }) => {
  if (failure !== undefined) return $("verdict").replaceChildren(paragraph("open", failure));
  showDiagnostics(diagnostics);
  if (!verdict) return $("verdict").replaceChildren(element("h2", { className: "bad" }, "No verdict: the program or an option has errors"));
  URL.revokeObjectURL(report);
  report = URL.createObjectURL(new Blob([verdict.report], { type: "text/html" }));
  const load = ({ schedule, at }) => {
    valuationField.value = loadedValuation = verdict.valuation ?? "";
    if (verdict.valuation) $("options").open = true;
    return change({ schedule, at });
  };
  $("verdict").replaceChildren(
    element("h2", { className: verdict.tone }, prose(verdict.headline)),
    ...verdict.summary.map((sentence) => paragraph("", sentence)),
    element("pre", {}, verdict.explanation ?? ""),
    element("div", { className: "bar" },
      verdict.runs.map((run) => element("button", { onclick: () => ((hasOwnRun = true), load(run)) }, run.label)),
      element("a", { href: report, target: "_blank" }, "Full report"),
      element("span", { className: "note" }, verdict.statistics)));

  // A counterexample is shown at once, but never in place of a run that the user has made or asked for.
  if (verdict.runs.length && !hasOwnRun) return load(verdict.runs[0]);
};

// The run.
const showRun = (view) => {
  const hadFocus = document.activeElement.closest(".card")?.dataset.node;
  for (const part of ["notes", "state", "picture"]) $(part).innerHTML = view[part];
  for (const box of $("picture").querySelectorAll(".columns input")) box.checked = columns.get(box.parentNode.textContent) ?? box.checked;
  if (hadFocus) $("state").querySelector(`[data-node="${hadFocus}"] button`)?.focus({ preventScroll: true });
  $("schedule").value = view.schedule;
  Object.assign($("position"), { max: view.steps, value: view.at });
  $("where").value = `step ${view.at} of ${view.steps}`;
  $("back").disabled = view.at === 0;
  $("next").disabled = view.at === view.steps;
  for (const step of $("picture").querySelectorAll(`[data-step="${view.at - 1}"]`)) step.classList.add("now");
  const row = $("picture").querySelector(".step.now")?.getBoundingClientRect(), frame = $("picture").getBoundingClientRect();
  if (row && (row.top < frame.top || row.bottom > frame.bottom)) $("picture").scrollTop += row.top - frame.top - frame.height / 2;
};

// Shows another state or run, or the result of an action. Undo returns to the run before it.
// An edit keeps the position even if it makes steps impossible, because the next edit may restore them.
const change = (request, isEdit) => ask("run", { ...place, ...request }, ({ view, diagnostics, failure }) => {
  const hasStaleValuation = diagnostics?.some((found) => found.code === "E1203");
  if (hasStaleValuation && loadedValuation && valuationField.value === loadedValuation) {
    valuationField.value = "";
    return change(request, isEdit);
  }
  if (view && view.schedule !== place.schedule) [earlier, later] = [[...earlier, place], []];
  $("undo").disabled = !earlier.length;
  $("redo").disabled = !later.length;
  // A check can take long, so the warnings of the run stand in until it ends.
  if (view && isBusy("verdict")) showDiagnostics(diagnostics);
  if (view) {
    place = { schedule: view.schedule, at: isEdit ? place.at ?? view.at : view.at };
    showRun(view);
  } else {
    const error = diagnostics?.find((found) => found.severity === "error");
    $("notes").replaceChildren(paragraph("open", failure ?? `The program cannot run: ${error?.message}.`));
    if (!request.action) for (const part of ["state", "picture"]) $(part).replaceChildren();
  }
  return saveLink();
});

const jump = (at) => {
  place = { ...place, at: Math.max(at, 0) };
  change({});
};

const restore = (from, to) => {
  if (!from.length) return;
  to.push(place);
  place = from.pop();
  change({});
};

// Removes the verdict at once, because it belongs to an older text, and asks for a new one after a pause in typing.
let timer;
const refresh = (pause) => {
  ["verdict", "run"].forEach(expire);
  $("verdict").replaceChildren(element("h2", { className: "note" }, "Checking…"));
  showDiagnostics();
  clearTimeout(timer);
  timer = setTimeout(() => {
    change({}, true);
    ask("verdict", null, showVerdict);
  }, pause);
};

// Links. The part after `#` is JSON, compressed with zlib and written in Base64 for URLs.
let saves = 0;
const saveLink = async () => {
  const turn = ++saves;
  const json = new Blob([JSON.stringify({ version: LINK_VERSION, files, following, options: options(), ...place })]);
  const bytes = await new Response(json.stream().pipeThrough(new CompressionStream("deflate"))).arrayBuffer();
  const text = btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(""));
  if (turn === saves) history.replaceState(null, "", `#${text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`);
};

const readLink = async (text) => {
  const bytes = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));
  // Small pieces, because each one can grow to a thousand times its size.
  let read = 0, size = 0;
  const pull = (stream) => (read < bytes.length ? stream.enqueue(bytes.slice(read, (read += 1024))) : stream.close());
  const transform = (piece, stream) => ((size += piece.length) > MAX_LINK_BYTES ? stream.error() : stream.enqueue(piece));
  const json = new ReadableStream({ pull }).pipeThrough(new DecompressionStream("deflate")).pipeThrough(new TransformStream({ transform }));
  const link = await new Response(json).json();
  if (link.version > LINK_VERSION) return { failure: "This link is newer than Watershed. Upgrade Watershed to open it." };
  const isFile = (pair) => pair.length === 2 && pair.every((part) => typeof part === "string");
  const isPlace = typeof link.schedule === "string" && Number.isSafeInteger(link.at ?? 0) && !(link.at < 0);
  const hasOptions = Object.values(link.options).every((value) => typeof value === "string");
  return link.files.length > 0 && link.files.length <= 1000 && link.files.every(isFile) && isPlace && hasOptions ? link : null;
};

const start = async () => {
  ["verdict", "run"].forEach(expire);
  const link = location.hash ? await readLink(location.hash.slice(1)).catch(() => null) : undefined;
  const given = link ?? (await post("/start"));
  $("notice").textContent = given.files ? (link === null ? "The link is damaged or too large, so it was ignored." : "") : given.failure;
  if (!given.files) return;
  [files, earlier, later, place] = [given.files, [], [], { schedule: given.schedule ?? "", at: given.at }];
  following = given.following ?? [];
  hasOwnRun = place.schedule !== "";
  for (const field of fields) field.value = given.options?.[field.name] ?? "";
  $("options").open = fields.some((field) => field.value);
  $("file").replaceChildren(...files.map(([name]) => new Option(name.split("/").slice(-2).join("/"))));
  openFile(0);
  refresh(0);
};

// Events.
$("text").oninput = () => {
  file()[1] = $("text").value;
  $("notice").textContent = "";
  refresh(300);
};
$("file").onchange = () => openFile($("file").selectedIndex);
$("options").oninput = () => refresh(300);
$("download").onclick = () => {
  const href = URL.createObjectURL(new Blob([file()[1]]));
  // A link chooses the name, but not the type of the file.
  element("a", { href, download: `${file()[0].split(/[\\/]/).pop().replace(/\.ded$/, "")}.ded` }).click();
  URL.revokeObjectURL(href);
};
$("share").onclick = async () => {
  await saveLink();
  $("notice").textContent = await navigator.clipboard.writeText(location.href).then(
    () => "Copied. The link contains the program, and opens wherever `watershed serve` runs.",
    () => "Copy the link from the address bar.");
};
for (const type of ["click", "submit", "input"]) $("run").addEventListener(type, () => (hasOwnRun = true));
$("back").onclick = () => jump(Math.min(place.at, $("position").max) - 1);
$("next").onclick = () => jump(place.at + 1);
$("position").oninput = () => jump(Number($("position").value));
$("picture").onclick = ({ target }) => {
  const row = target.closest(".step");
  if (row) jump(Number(row.dataset.step) + 1);
};
$("picture").onchange = ({ target }) => columns.set(target.parentNode.textContent, target.checked);
$("undo").onclick = () => restore(earlier, later);
$("redo").onclick = () => restore(later, earlier);
$("reset").onclick = () => change({ schedule: "" });
$("finish").onclick = () => change({ action: "finish" });
$("stop").onclick = () => change({});
$("replay").onsubmit = () => change({ schedule: $("schedule").value, at: null });
$("state").onchange = ({ target: { form } }) => {
  form.querySelector("[value=selected]")?.toggleAttribute("disabled", !form.querySelector("input:checked"));
};
$("state").onsubmit = ({ target: form, submitter }) => {
  // The numbers of the messages are valid only for the state that is shown.
  if (isBusy("run")) return;
  const chosen = { none: [], selected: [...form.querySelectorAll("input:checked")] }[submitter.value] ?? [submitter];
  const fault = form.querySelector("select")?.value;
  const step = { node: Number(form.dataset.node), messages: chosen.map(({ value }) => Number(value)), fault: fault ? Number(fault) : null };
  change({ action: { step } });
};
document.onsubmit = (event) => event.preventDefault();
document.onkeydown = (event) => {
  const button = { ArrowLeft: "back", ArrowRight: "next", u: "undo", r: "redo" }[event.key];
  if (button && !event.ctrlKey && !event.metaKey && !event.altKey && !event.target.matches("input, textarea, select")) $(button).click();
};
window.onhashchange = start;
start();
