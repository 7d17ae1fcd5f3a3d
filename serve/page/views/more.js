// The part of the ticket behind "More": stops, icebergs, hidden orders, short sales, and other times in force. Closed, it asks for nothing.

import { get, setTicket } from "../state/store.js";
import { html } from "../vendor/htm-preact.js";

const AMOUNTS = { stop: "Stop price", iceberg: "Shares to show" };

const change = (parts) => setTicket({ more: { ...get().ticket.more, ...parts } });

const Select = ({ label, value, options, onChoose }) => html`<select aria-label=${label} value=${value} onChange=${(event) => onChoose(event.target.value)}>
  ${options.map(([option, text]) => html`<option value=${option}>${text}</option>`)}</select>`;

const Entry = ({ label, text, onText }) => html`<input type="text" inputmode="decimal" autocomplete="off" aria-label=${label} placeholder=${label}
  value=${text} onInput=${(event) => onText(event.target.value)} onKeyDown=${(event) => event.key === "Enter" && event.preventDefault()} />`;

/** `offered`: from `choices` of trade/kinds.js. */
export function More({ more, offered }) {
  return html`<div class="special" role="group" aria-label="More">
    <${Select} label="Kind" value=${more.kind} options=${offered.kinds} onChoose=${(kind) => change({ kind, amount: "" })} />
    ${AMOUNTS[more.kind] ? html`<${Entry} label=${AMOUNTS[more.kind]} text=${more.amount} onText=${(amount) => change({ amount })} />` : html`<span></span>`}
    <${Select} label="Valid" value=${more.valid} options=${offered.valids} onChoose=${(valid) => change({ valid })} />
    ${more.valid === "gtt" && html`<${Entry} label="Minutes" text=${more.minutes} onText=${(minutes) => change({ minutes })} />`}
  </div>`;
}
