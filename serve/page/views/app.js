// The whole page: which parts are there, and in which state.

import { useStore } from "../state/store.js";
import { html } from "../vendor/htm-preact.js";
import { About } from "./about.js";
import { Account } from "./account.js";
import { Book } from "./book.js";
import { Chart } from "./chart.js";
import { Head } from "./head.js";
import { Help } from "./help.js";
import { Login } from "./login.js";
import { Notice } from "./notice.js";
import { Screens } from "./screens.js";
import { Status } from "./status.js";
import { Symbols } from "./symbols.js";
import { Tables } from "./tables.js";
import { Ticket } from "./ticket.js";

/** Without a login there are no tables; a listener that takes no orders has no ticket either. */
function layout({ session, status }) {
  return session ? "trading" : status?.trading ? "login" : "market";
}

export function App() {
  const state = useStore();
  const kind = layout(state);
  const old = state.link.state !== "live" || state.status?.exchange !== "running" || state.status.cluster?.node === null;
  return html`<div class="page is-${kind} ${old ? "old" : ""}" data-screen=${state.screen}>
    <${Status} state=${state} />
    <${Symbols} symbols=${state.symbols} statistics=${state.statistics} symbol=${state.symbol} delay=${state.delay}
      open=${state.panel === "symbols"} />
    <${Head} spec=${state.symbols.get(state.symbol)} statistics=${state.statistics.get(state.symbol)}
      old=${old && state.link.state !== "connecting"} market=${state.status?.market} delay=${state.delay} />
    <${Chart} candles=${state.candles} resolution=${state.resolution} spec=${state.symbols.get(state.symbol)} orders=${state.orders}
      last=${state.statistics.get(state.symbol)?.last} old=${old} screen=${state.screen} book=${state.book} delay=${state.delay} />
    <${Book} book=${state.book} trades=${state.trades} spec=${state.symbols.get(state.symbol)} orders=${state.orders}
      delay=${state.delay} depth=${state.depth} hasTicket=${kind === "trading"} />
    ${kind === "trading" && html`<${Ticket} state=${state} /><${Tables} state=${state} /><${Notice} state=${state} />`}
    ${kind === "login" && html`<${Login} error=${state.loginError} />`}
    <${Screens} kind=${kind} screen=${state.screen} orders=${state.orders} />
    ${state.panel === "help" && html`<${Help} />`}
    ${state.panel === "about" && html`<${About} spec=${state.symbols.get(state.symbol)} shortTest=${state.statistics.get(state.symbol)?.shortTest} />`}
    ${state.panel === "account" && html`<${Account} session=${state.session} />`}
    <p class="unseen" role="status">${state.say.polite}</p>
    <p class="unseen" role="alert">${state.say.assertive}</p>
  </div>`;
}
