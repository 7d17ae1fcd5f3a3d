// What went wrong, where the ticket is out of sight: a cancel that has failed, and on a phone's other screens the ticket's result.

import { set, setTicket } from "../state/store.js";
import { html } from "../vendor/htm-preact.js";

const Shown = ({ message, kind = "", onClose }) => html`<div class="warning ${kind}"><p><b>${message.title}</b> ${message.text}</p>
  ${onClose && html`<button class="small" onClick=${onClose}>Close</button>`}</div>`;

export function Notice({ state: { notice, orders, screen, ticket: { result, sending } } }) {
  if (notice && (notice.whileOpen?.some((id) => orders.get(id)?.open) ?? true)) {
    return html`<${Shown} message=${notice} onClose=${() => set({ notice: null })} />`;
  }
  if (!result || result.kind === "good" || screen === "trade") return null;
  return html`<${Shown} message=${result} kind="narrow" onClose=${!sending && (() => setTicket({ result: null }))} />`;
}
