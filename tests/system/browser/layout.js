// Returns the flaws in the layout of an element: text that overlaps or is cut.
(root) => {
  const flaws = [], words = [];
  const spans = (outer, inner) => inner.left >= outer.left - 1 && inner.right <= outer.right + 1;
  const covers = (outer, inner) => inner.top >= outer.top - 1 && inner.bottom <= outer.bottom + 1;
  const contains = (outer, inner) => spans(outer, inner) && covers(outer, inner);

  // Text must fit its cell, the page, and whatever clips it. Only diagnostics may scroll, because their carets cannot wrap.
  const isCut = (element, box) => {
    const frame = element.getBoundingClientRect(), { overflowX } = getComputedStyle(element);
    if (element === root) return !spans(frame, box);
    if (element.matches("pre.findings")) return false;
    if ((overflowX !== "visible" || element.matches("td, th")) && !contains(frame, box)) return true;
    return isCut(element.parentElement, box);
  };

  const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT), range = document.createRange();
  while (walker.nextNode()) {
    const node = walker.currentNode;
    // This heading is only for screen readers.
    if (node.parentElement.closest("#runs > h2")) continue;
    // Measure words, because a space may hang over the end of its line.
    for (const { 0: word, index } of node.data.matchAll(/\S+/g)) {
      range.setStart(node, index);
      range.setEnd(node, index + word.length);
      for (const box of range.getClientRects()) {
        words.push({ word, box });
        if (isCut(node.parentElement, box)) flaws.push(`cut: ${word}`);
      }
    }
  }
  if (!words.length) flaws.push("empty: there is no text");

  words.sort((one, other) => one.box.top - other.box.top);
  words.forEach(({ word, box }, at) => {
    for (let next = at + 1; next < words.length && words[next].box.top < box.bottom - 2; next++) {
      const other = words[next];
      if (Math.min(box.right, other.box.right) - Math.max(box.left, other.box.left) > 1) flaws.push(`overlap: ${word} and ${other.word}`);
    }
  });
  return flaws;
}
