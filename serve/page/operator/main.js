// Starts the operator's page: sign-in, the parts in their grid, keys.

import { applyTheme, choose, setting } from "../state/settings.js";
import { get, set, useStore } from "../state/store.js";
import { html, render, useState } from "../vendor/htm-preact.js";
import { Panel } from "../views/panel.js";
import { Choice, focusDrawn } from "../views/parts.js";
import { KINDS } from "./acts.js";
import { chooseKind, Desk, NO_DRAFT } from "./desk.js";
import { Figures, Flow, Health, Latency, Status } from "./glance.js";
import { signIn } from "./link.js";
import { Lists, Record } from "./lists.js";

const KEYS = [["1 to 5", "acts on market, symbol, firm, account, session"], ["T", "table; Enter makes a row the act's target"],
  ["R", "requests that wait"], ["Enter", "in the form: send"], ["?", "open this"]];
const PLACES = { t: ".lists tbody tr", r: ".requests button" };
const THEMES = [["system", "As the system"], ["dark", "Dark"], ["light", "Light"]];

function SignIn({ error }) {
  const [busy, setBusy] = useState(false);
  const onSubmit = async (event) => {
    event.preventDefault();
    const { operator, key } = event.target.elements;
    setBusy(true);
    set({ draft: NO_DRAFT, newKeys: [] }); // they may be another operator's
    await signIn(operator.value.trim(), key.value.trim());
    setBusy(false);
  };
  return html`<main class="login entrance"><form onSubmit=${onSubmit}>
      <h2>rialto operations</h2>
      <label>Operator<input name="operator" autocomplete="username" spellcheck=${false} autocapitalize="none" required autofocus /></label>
      <label>Key<input name="key" type="password" autocomplete="current-password" required /></label>
      <div class="message ${error ? "bad" : ""}" role="alert">${error && html`<div><b>Not signed in:</b> ${error}</div>`}</div>
      <button class="send" disabled=${busy}>${busy ? "Signing in…" : "Sign in"}</button>
    </form>
    <p class="hint">The name is that of your [[operator]], and the key is the first line of your key file. The key never leaves this tab.</p>
  </main>`;
}

function Help() {
  const take = (name, value) => {
    choose(name, value);
    set({});
  };
  return html`<${Panel} title="Keys and settings">
    <dl class="keys">${KEYS.map(([key, text]) => html`<div><dt><kbd>${key}</kbd></dt><dd>${text}</dd></div>`)}</dl>
    <label class="check"><input type="checkbox" checked=${setting("letters")} onChange=${(event) => take("letters", event.target.checked)} /> Single letters act as keys</label>
    <${Choice} label="Colours" value=${setting("theme")} options=${THEMES} onChoose=${(theme) => take("theme", theme)} />
    <p class="licences"><a href="vendor/htm-LICENSE.txt" target="_blank">htm, Apache License 2.0</a>
      <a href="vendor/preact-LICENSE.txt" target="_blank">Preact, MIT License</a></p>
  <//>`;
}

function App() {
  const state = useStore();
  if (!state.me || !state.seen) return html`<${SignIn} error=${state.loginError} />`;
  return html`<div class="page operations ${state.lost ? "stale" : state.seen.as_of ? "behind" : ""}">
    ${[Status, Figures, Latency, Health, Lists, Flow, Record, Desk].map((part) => html`<${part} state=${state} />`)}
  </div>${state.panel === "help" && html`<${Help} />`}`;
}

addEventListener("keydown", (event) => {
  const taken = event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, select, dialog");
  if (taken || !get().me || !(setting("letters") || event.key === "?")) return;
  const [kind, place] = [KINDS[event.key - 1], PLACES[event.key.toLowerCase()]];
  if (kind) chooseKind(kind[0]);
  if (kind || place) focusDrawn(place ?? ".verbs button");
  else if (event.key === "?") set({ panel: "help" });
  else return;
  event.preventDefault();
});

// Signing out loads the page anew, so the browser asks then too.
addEventListener("beforeunload", (event) => get().newKeys.length && event.preventDefault());

// The trader's store, with this page's parts.
set({
  me: null, // {operator, second, may}: the key is not part of the state
  seen: null, // /v1/state
  lost: "", // why `seen` is old
  nodes: null, // what each node of a cluster has said of itself
  silent: "", // why the admin port gave no answer
  who: new Map(), // user -> {from, since}
  actsWanted: 100,
  tab: "firm",
  draft: NO_DRAFT,
  newKeys: [], // {user, key}, until the operator has copied them
});
applyTheme();
render(html`<${App} />`, document.body);
