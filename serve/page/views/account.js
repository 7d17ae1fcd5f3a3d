// The account's panel: automatic cancel, log out.

import { choose, setting } from "../state/settings.js";
import { set } from "../state/store.js";
import { logout, remindCancel } from "../trade/session.js";
import { html, useState } from "../vendor/htm-preact.js";
import { Panel } from "./panel.js";

const TIMES = [[0, "Never: open orders stay"], [30, "After 30 seconds"], [60, "After 1 minute"], [300, "After 5 minutes"]];

/** When the exchange's server cancels the account's open orders if this page does not answer any more. */
export function CancelAfter() {
  const [seconds, setSeconds] = useState(setting("cancelAfter"));
  const onChange = (event) => {
    const value = Number(event.target.value);
    choose("cancelAfter", value);
    setSeconds(value);
    remindCancel();
  };
  return html`<label>Cancel my open orders when this page is closed or loses its connection
    <select value=${seconds} onChange=${onChange}>${TIMES.map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select></label>`;
}

/** On a phone, whose status line has no room for them. */
export const AccountActs = ({ venue }) => html`<div class="acts">
  <b>${venue}</b>
  <button class="small" onClick=${() => set({ panel: "account" })}>Automatic cancel</button>
  <button class="small" onClick=${() => set({ panel: "help" })}>Settings</button>
  <button class="small" onClick=${logout}>Log out</button>
</div>`;

export function Account({ session }) {
  if (!session) return null;
  return html`<${Panel} title="Account ${session.account}">
    <p>Firm ${session.firm}, key ${session.key}${session.role === "trade" ? "" : ", which can only read"}.</p>
    <${CancelAfter} />
    <p class="hint">It cancels all open orders of the account that came through this server, not only those of this page.</p>
    <button class="small" onClick=${logout}>Log out</button>
  <//>`;
}
