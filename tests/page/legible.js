// For `legible` of checks.py: what is wrong with the places of the page's texts.
(() => {
  const GAP = 3; // px: about a space
  const faults = document.documentElement.scrollWidth > innerWidth ? ["the page is wider than the window"] : [];
  const style = (element) => getComputedStyle(element);
  const boxOf = (element) => (style(element).display.startsWith("inline") ? boxOf(element.parentElement) : element);
  const root = document.querySelector("dialog[open], .symbols.open") ?? document.body;
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  const words = [];

  /** The part of a word that can be seen; null if there is none. An ellipsis and a table that scrolls may hide a part. */
  function visible(text, { left, right, top, bottom }, box) {
    const middle = (top + bottom) / 2;
    let leaves = null;
    for (let outer = box; outer !== root.parentElement; outer = outer.parentElement) {
      const [edge, { overflowX, overflowY, textOverflow }] = [outer.getBoundingClientRect(), style(outer)];
      if (overflowY === "hidden" && (middle < edge.top || middle > edge.bottom)) return null;
      if (textOverflow === "ellipsis" || (overflowX === "auto" && outer.matches(".scroll, [role=tablist]"))) {
        [left, right] = [Math.max(left, edge.left), Math.min(right, edge.right)];
      }
      if (left >= right) return null;
      if (left < edge.left - 1 || right > edge.right + 1) leaves ??= outer;
      if (overflowY === "auto" && (middle < edge.top || middle > edge.bottom)) [top, bottom] = [NaN, NaN];
    }
    if (leaves) faults.push(`${text} leaves ${leaves.localName}.${leaves.className}`);
    return { left, right, middle: (top + bottom) / 2 };
  }

  while (walker.nextNode()) {
    const node = walker.currentNode;
    if (node.parentElement.closest(".unseen, svg, select, code")) continue;
    const box = node.parentElement.closest(".level .price") ?? boxOf(node.parentElement);
    for (const { 0: text, index } of node.data.matchAll(/\S+/g)) {
      const range = new Range();
      range.setStart(node, index);
      range.setEnd(node, index + text.length);
      const lines = [...range.getClientRects()];
      if (/^[\d.,]+$/.test(text) && lines.some((line) => line.top !== lines[0].top)) faults.push(`${text} is broken`);
      const place = lines.length && visible(text, lines[0], box);
      if (place) words.push({ text, box, ...place });
    }
  }
  words.forEach((a, at) => {
    const touches = (b) => a.box !== b.box && Math.abs(a.middle - b.middle) < 8 && a.left < b.right + GAP && b.left < a.right + GAP;
    faults.push(...words.slice(at + 1).filter(touches).map((b) => `${a.text} touches ${b.text}`));
  });
  return [...new Set(faults)];
})();
