// The first line: state of the market and of the connection. It always has its place; trouble makes it yellow.

import { setting } from "../state/settings.js";
import { set } from "../state/store.js";
import { decimal, shares } from "../state/numbers.js";
import { city, clock, day, hour, span } from "../state/times.js";
import { barredWords, elsewhere, haltWords, opening, refusesCancels } from "../trade/words.js";
import { html } from "../vendor/htm-preact.js";

const BACK_SHOWN_MS = 5000;
const CANCELS = "You can cancel orders, not place or change them.";
const HALT = "Nothing trades. The exchange refuses new orders, changes and cancels until trading resumes.";

/** What is wrong: {title, text}, or null. The first trouble hides the others. */
function trouble({ link, status, symbol, statistics, orders, session, cancelAt, delay, entry }) {
  const open = [...orders.values()].filter((order) => order.open).length;
  const mine = (text) => (open ? ` Your ${open} open order${open > 1 ? "s" : ""} ${text}` : "");
  if (link.state === "lost") {
    const cancel = session && cancelAt && open ? ` Automatic cancel is set for ${clock(cancelAt)} unless this page reconnects.` : "";
    return { title: "Connection lost.", text: `These prices are from ${clock(link.since - delay * 1000)}.${mine("can still trade.")}${cancel}` };
  }
  if (!status) return null;
  if (status.exchange === "starting") return { title: "The exchange is starting.", text: "Prices follow when it runs." };
  if (status.exchange !== "running") {
    const from = status.time ? ` These prices are from ${clock(status.time)}.` : "";
    return { title: status.exchange === "ended" ? "The trading day has ended." : "The exchange is not running.", text: from };
  }
  const away = elsewhere(status.cluster);
  // Who only reads needs no other host while this one follows a leader.
  if (away && (status.trading || !status.cluster.leader)) return { title: away.title, text: `${away.text}${mine("can still trade.")}` };
  if (barredWords(entry)) return barredWords(entry);
  const halt = statistics.get(symbol)?.halt;
  const meaning = session ? CANCELS : "Nothing trades.";
  if (status.market === "halted") {
    const since = status.since ? ` at ${clock(status.since)}` : "";
    const text = refusesCancels(status) ? HALT : meaning;
    return { title: `Market halted${since}.${haltWords(status.halt ?? halt)}`, text: `${text}${mine("keep their places.").replace("order keep their places", "order keeps its place")}` };
  }
  if (status.market === "cancels only") return { title: "The exchange takes cancels only.", text: "" };
  if (statistics.get(symbol)?.state === "halted" && status.market !== "closed") {
    return { title: `${symbol} is halted.${haltWords(halt)}`, text: meaning };
  }
  return null;
}

function marketWords(state) {
  const { status, hours } = state;
  if (!status) return ["Connecting", ""];
  const { call, held } = state.statistics.get(state.symbol) ?? {};
  if (call) return [held ? "Call held" : "Call", call.price ? `: indicative ${shares(call.volume)} at ${decimal(call.price)}${state.delay ? ", delayed" : ""}` : ": no price yet"];
  if (status.market === "call") return ["Market in a call", ""];
  if (status.market === "open") return ["Market open", hours?.closes ? ` until ${hour(hours.closes)}` : ""];
  return [`Market ${status.market}`, opening(state) && `, opens ${opening(state)}`];
}

export function Status({ state }) {
  const { link, now, session, hours, venue, delay } = state;
  const time = hours && html`<span class="clock"><span class="wide">${day(now)} </span>${clock(now)} ${city()}</span>`;
  const wrong = trouble(state);
  if (wrong) {
    const wait = Math.max(Math.ceil((link.retryAt - now) / 1000), 0);
    return html`<header class="status trouble"><b class="wide">${venue}</b>
      <span class="what" title="${wrong.title} ${wrong.text}"><b>${wrong.title}</b> ${wrong.text}</span>
      <span class="end">${link.state === "lost" ? (wait ? `Trying again in ${wait} s` : "Trying again") : time}</span></header>`;
  }
  const back = link.backAt && now - link.backAt < BACK_SHOWN_MS;
  const [market, until] = marketWords(state);
  const cluster = state.status?.cluster;
  const seconds = setting("cancelAfter");
  return html`<header class="status">
    <b class="wide">${venue}</b>
    ${back
      ? html`<span class="what"><b>Connected again.</b> ${delay ? "Orders are up to date. Prices are delayed." : "Prices and orders are up to date."}</span>`
      : html`<span><b>${market}</b>${until}</span>
        <span class="connection"><span class="wide">${delay ? "Prices" : "Connection"} </span>
          <b>${link.state !== "live" ? "…" : delay ? `delayed ${span(delay)}` : "live"}</b></span>
        ${cluster && html`<span class="wide">Cluster <b>${cluster.level}</b>, leader <b>node ${cluster.leader}</b></span>`}
        ${session?.role === "trade" && html`<span class="wide">Automatic cancel ${seconds
          ? html`<b>${seconds} s</b> after a lost connection` : html`<b>off</b>`}</span>`}`}
    <span class="end">
      ${session && html`<button class="plain wide" onClick=${() => set({ panel: "account" })}>${session.firm}, account ${session.account} ▾</button>`}
      <button class="plain wide" onClick=${() => set({ panel: "help" })}>Keys <kbd>?</kbd></button>
      ${time}
    </span>
  </header>`;
}
