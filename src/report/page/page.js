"use strict";
// Lets a reader step through the rounds of synchronous runs.
const blocks = [...document.querySelectorAll(".runs")].map((element) => {
  const runs = [...element.querySelectorAll(".run")].map((run) => ({
    steps: Number(run.dataset.steps),
    frame: run.querySelector(".scroll"),
    rows: [...run.querySelectorAll("g.step")],
    messages: [...run.querySelectorAll("g.message")],
    entries: [...run.querySelectorAll(".steps > li")],
  }));
  const last = Math.max(...runs.map((run) => run.steps)) - 1;
  return { element, runs, last, at: last };
});

const stepAt = (run, position) => Math.min(position, run.steps - 1);

const select = (run, step) => run.entries.forEach((entry, index) => entry.classList.toggle("now", index === step));

const show = (block, scroll) => {
  const names = block.runs.map((run) => {
    const step = stepAt(run, block.at);
    run.rows.forEach((row, index) => {
      row.classList.toggle("now", index === step);
      row.classList.toggle("later", index > step);
    });
    run.messages.forEach((message) => {
      const sent = Number(message.dataset.sent);
      message.classList.toggle("later", sent > step);
      message.classList.toggle("now", message.dataset.delivered === String(step));
    });
    select(run, step);
    if (scroll && run.rows[step]) run.rows[step].scrollIntoView({ block: "nearest", inline: "nearest" });
    return run.entries[step] ? run.entries[step].querySelector("h4").textContent : "";
  });
  const different = names.some((name) => name !== names[0]) ? names.join(" | ") : names[0];
  block.element.querySelector("output").textContent = `${block.at + 1} of ${block.last + 1}: ${different}`;
};

// Scrolls only the pictures, so that the page still starts with the verdict.
const center = (block) => block.runs.forEach((run) => {
  const row = run.rows[stepAt(run, block.at)]?.getBoundingClientRect(), frame = run.frame.getBoundingClientRect();
  if (row) run.frame.scrollTop += row.top + row.height / 2 - (frame.top + frame.height / 2);
});

const goTo = (block, at) => {
  block.at = Math.min(Math.max(at, 0), block.last);
  show(block, true);
  // If the window has room for the whole block, show all of it.
  const whole = block.element.getBoundingClientRect();
  if (whole.height <= innerHeight && (whole.top < 0 || whole.bottom > innerHeight)) block.element.scrollIntoView({ block: "end" });
};

const moves = {
  first: () => 0,
  back: (block) => block.at - 1,
  on: (block) => block.at + 1,
  last: (block) => block.last,
};
const keys = { Home: "first", ArrowLeft: "back", ArrowRight: "on", End: "last" };

// The block that keys control: the last one that was used, or else the first visible one.
let used = null;
const current = () => {
  if (used) return used;
  return blocks.find((block) => block.element.getBoundingClientRect().bottom > 0) || blocks[0];
};

// Scrolling can move a row under the pointer. This does not select the row, because the pointer did not move.
let pointer = "";
const place = (event) => `${event.screenX},${event.screenY}`;
const moved = (event) => place(event) !== pointer;
document.addEventListener("mousemove", (event) => { pointer = place(event); }, true);

for (const block of blocks) {
  if (block.last < 0) continue;
  block.element.classList.add("stepping");
  block.element.querySelector(".stepper").hidden = false;
  block.element.addEventListener("click", (event) => {
    used = block;
    const button = event.target.closest("button[data-go]");
    if (button) return goTo(block, moves[button.dataset.go](block));
    const row = event.target.closest("g.step");
    if (row) goTo(block, Number(row.dataset.step));
  });
  block.element.querySelectorAll(".scroll").forEach((frame) => {
    // Show the names of the lifelines above the picture when the picture's own names are scrolled away.
    frame.addEventListener("scroll", () => frame.classList.toggle("scrolled", frame.scrollTop > 20));
  });
  block.runs.forEach((run) => {
    run.rows.forEach((row, index) => {
      row.addEventListener("mouseenter", (event) => moved(event) && select(run, index));
      row.addEventListener("mouseleave", () => select(run, stepAt(run, block.at)));
    });
  });
  show(block, false);
}
blocks.forEach(center);

document.addEventListener("keydown", (event) => {
  const move = keys[event.key];
  if (!move || event.ctrlKey || event.altKey || event.metaKey || event.shiftKey || !blocks.length) return;
  // If a picture is wider than its frame and has the focus, the arrow keys scroll it.
  const frame = event.target.closest && event.target.closest(".scroll");
  if (frame && frame.scrollWidth > frame.clientWidth && event.key.startsWith("Arrow")) return;
  const block = current();
  if (block.last < 0) return;
  event.preventDefault();
  goTo(block, moves[move](block));
});

// A link to a step moves its block to the position of that step.
const follow = () => {
  const target = location.hash && document.getElementById(location.hash.slice(1));
  const block = target && blocks.find((block) => block.element.contains(target));
  if (!block || target.dataset.step === undefined) return;
  used = block;
  goTo(block, Number(target.dataset.step));
};
window.addEventListener("hashchange", follow);
follow();
