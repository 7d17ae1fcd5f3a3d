// A table that sorts by its heads. Rows do not jump while the pointer or the focus is in it, so that nobody presses a
// button of another row: new rows come below, and those that have gone keep their place.

import { shares } from "../state/numbers.js";
import { html, useRef, useState } from "../vendor/htm-preact.js";
import { moveFocus } from "./parts.js";

const DRAWN = 100; // rows that are drawn at first; each press for more doubles them

const compare = (a, b) => (a === b ? 0 : a == null ? 1 : b == null ? -1 : a < b ? -1 : 1);

/**
 * `columns`: {id, name, sort(row), view(row), number}; `rows` have an `id`; `onKey(event, row)` gets the keys of a row;
 * `chosen(row)` marks rows; `end(row)` is the last cell, without a head.
 * `more`: what stands below the last row, if the server has older ones. `onPick(row)` gets a click on a row.
 */
export function Table({ label, columns, rows, first, empty, onKey, onPick, chosen, end, rowLabel, more }) {
  const [drawn, setDrawn] = useState(DRAWN);
  const [order, setOrder] = useState({ by: first, down: true });
  const held = useRef({ in: false, rows: new Map() });
  const [, redraw] = useState(0);
  const column = columns.find((entry) => entry.id === order.by) ?? columns[0];
  let shown = [...rows].sort((a, b) => compare(column.sort(a), column.sort(b)) * (order.down ? -1 : 1));
  if (held.current.in) {
    const now = new Map(rows.map((row) => [row.id, row]));
    const before = held.current.rows;
    const kept = [...before.values()].map((row) => now.get(row.id) ?? { ...row, gone: true });
    shown = [...kept, ...shown.filter((row) => !before.has(row.id))];
  }
  const hidden = shown.length - drawn;
  shown = shown.slice(0, drawn);
  held.current.rows = new Map(shown.map((row) => [row.id, row]));
  const sortBy = (id) => {
    held.current.in = false;
    setOrder({ by: id, down: order.by === id ? !order.down : true });
  };
  const enter = () => (held.current.in = true);
  const leave = (event) => {
    const body = event.currentTarget;
    const blurred = event.type === "focusout";
    held.current.in = body.contains(blurred ? event.relatedTarget : document.activeElement) || (blurred && body.matches(":hover"));
    redraw((count) => count + 1);
  };
  if (!shown.length) return html`<p class="none">${empty} ${more}</p>`;
  return html`<div class="scroll"><table class="rows" aria-label=${label}>
    <thead><tr>${columns.map(({ id, name, number }) => html`<th class="${id} ${number ? "number" : ""}"
        aria-sort=${order.by === id ? (order.down ? "descending" : "ascending") : undefined}>
        <button class="plain" onClick=${() => sortBy(id)}>${name}${order.by === id ? (order.down ? " ↓" : " ↑") : ""}</button></th>`)}
      ${end && html`<th class="end"><span class="unseen">Acts</span></th>`}</tr></thead>
    <tbody onPointerEnter=${enter} onPointerLeave=${leave} onfocusin=${enter} onfocusout=${leave} onKeyDown=${moveFocus}>
      ${shown.map((row, index) => html`<tr key=${row.id} data-stop tabindex=${index ? -1 : 0} class=${row.gone ? "gone" : chosen?.(row) ? "chosen" : ""}
          aria-label=${rowLabel?.(row)} onKeyDown=${(event) => row.gone || onKey?.(event, row)}
          onClick=${() => row.gone || onPick?.(row)}>
        ${columns.map(({ id, name, view, number }) => html`<td class="${id} ${number ? "number" : ""}" data-name=${name}>${view(row)}</td>`)}
        ${end && html`<td class="end">${row.gone ? "Not open any more" : end(row)}</td>`}</tr>`)}
    </tbody>
  </table>
  ${hidden > 0
    ? html`<p class="below">${shares(drawn)} of ${shares(drawn + hidden)} rows.${" "}
        <button class="small" onClick=${() => setDrawn(drawn * 2)}>Show more</button></p>`
    : more && html`<p class="below">${more}</p>`}</div>`;
}
