// "My orders": open and done orders, executions, positions, balances.

import { show } from "../market/feed.js";
import { average, decimal, money, shares, units, value } from "../state/numbers.js";
import { set } from "../state/store.js";
import { clock, dated, sortable } from "../state/times.js";
import { cancel, cancelAll } from "../trade/cancel.js";
import { conditionWords } from "../trade/kinds.js";
import { loadOlder } from "../trade/lists.js";
import { openProfit } from "../trade/own.js";
import { openChange, placeAgain } from "../trade/send.js";
import { orderWords, refusesCancels, sideWord } from "../trade/words.js";
import { html, useEffect } from "../vendor/htm-preact.js";
import { Delay, focusDrawn, memo, moveFocus, Profit } from "./parts.js";
import { Table } from "./table.js";

// A position's trades of today that stand, as in the daily report.
const bought = (position) => position.bought - position.bought_busted;
const sold = (position) => position.sold - position.sold_busted;

const side = (row) => html`<b class=${row.side === "buy" ? "up" : "down"}>${sideWord(row.side)}</b>`;
const symbol = (row) => html`<button class="plain" tabindex="-1" onClick=${() => show(row.symbol)}><b>${row.symbol}</b></button>`;
const number = (id, name, sort, view) => ({ id, name, sort, view, number: true });
const symbolColumn = { id: "symbol", name: "Symbol", sort: (row) => row.symbol, view: symbol };
const sideColumn = { id: "side", name: "Side", sort: (row) => row.side, view: side };

const lastName = (delay) => (delay ? html`<${Delay} delay=${delay} />` : "Last");
const FORCES = { day: "Day", on_open: "On open", on_close: "On close" };
const LIQUIDITIES = { added: "Was in the book", removed: "Traded at once", auction: "In an auction" };

/** "Day", "Until 14:30:00, hidden" */
function validity(order) {
  const until = order.expires ? clock(order.expires) : order.last_date;
  return [until ? `Until ${until}` : FORCES[order.time_in_force] ?? order.time_in_force?.toUpperCase(), conditionWords(order)].filter(Boolean).join(", ");
}

function OpenOrders({ state }) {
  const { orders, acts, statistics, symbols, chosen, link, status } = state;
  const rows = [...orders.values()].filter((order) => order.open || acts.has(order.id));
  const last = (row) => statistics.get(row.symbol)?.price;
  const away = (row) => (last(row) == null || row.price == null ? null : Math.abs(last(row) - units(row.price)));
  const priced = (row, price) => decimal(price, symbols.get(row.symbol)?.places);
  const noCancel = link.state !== "live" || status?.exchange !== "running" || refusesCancels(status);
  const noChange = (row) => noCancel || row.price == null || !(status?.market === "open" || statistics.get(row.symbol)?.call);
  const columns = [
    { id: "time", name: "Time", sort: (row) => sortable(row.created), view: (row) => clock(row.created) },
    symbolColumn, sideColumn,
    number("open", "Open", (row) => row.open, (row) => shares(row.open || acts.get(row.id)?.order.open)),
    number("done", "Done", (row) => row.executed, (row) => shares(row.executed)),
    number("price", "Price", (row) => units(row.price), (row) => html`<b>${priced(row, units(row.price)) || "Market"}</b>`),
    number("last", lastName(state.delay), last, (row) => priced(row, last(row))),
    number("away", "Away", away, (row) => priced(row, away(row))),
    { id: "valid", name: "Valid", sort: (row) => row.time_in_force, view: validity },
  ];
  const end = (row) => {
    const act = acts.get(row.id);
    if (act?.state === "canceling") return "Canceling…";
    if (act && (row.time_in_force !== "day" || conditionWords(row))) return "Canceled"; // the ticket would make a plain order of it
    if (act) return html`Canceled <button class="small" onClick=${() => { show(row.symbol); placeAgain(row, act.order.open); }}>Place again</button>`;
    const words = orderWords(row, row.open);
    return html`<button class="small" tabindex="-1" disabled=${noChange(row) || statistics.get(row.symbol)?.state === "halted"} aria-label="Change ${words}" onClick=${() => change(row)}>Change</button>
      <button class="small" tabindex="-1" disabled=${noCancel} aria-label="Cancel ${words}" onClick=${() => cancel(row)}>Cancel</button>`;
  };
  const onKey = (event, row) => {
    if (event.target !== event.currentTarget || !row.open) return;
    if (event.key === "Delete" && !noCancel) cancel(row);
    if (event.key === "Enter" && !noChange(row)) change(row);
  };
  return html`<${Table} label="Open orders" columns=${columns} rows=${rows} first="time" end=${end} onKey=${onKey}
    chosen=${(row) => chosen && row.symbol === state.symbol && row.side === chosen.side && units(row.price) === chosen.price}
    rowLabel=${(row) => `${orderWords(row, row.open)}, ${shares(row.executed)} done`}
    empty="No open orders. Click a price in the book to begin." />`;
}

function change(order) {
  show(order.symbol);
  openChange(order);
  focusDrawn("#shares"); // its text is selected, and what is typed takes its place
}

/** The button for the next page of a list, or why it has not come; nothing behind the last page. */
function older(name, { next, past, state, incomplete }) {
  const missing = incomplete ? `Today's rows before ${clock(incomplete)} are incomplete until the day has ended. ` : "";
  if (next == null && past) return missing;
  if (state === "loading") return "Loading…";
  return html`${missing}${state === "failed" && "The list could not be loaded. "}
    <button class="small" onClick=${() => loadOlder(name)}>${next == null ? "Show earlier days" : "Show older"}</button>`;
}

const none = (list, text) => (list.next == null ? `${text}${list.past ? "" : " today"}.` : "");
const timeColumn = (field) => ({ id: "when", name: "Time", sort: (row) => -row.place, view: (row) => dated(row[field]) });
const placed = (list) => list.rows.map((row, place) => ({ ...row, id: row.key, place }));

const DoneOrders = memo(({ list, symbols }) => {
  useEffect(() => {
    if (list.next === "" && !list.state) loadOlder("done");
  }, [list.next, list.state]);
  const price = (row) => (row.price == null ? "Market" : decimal(units(row.price), symbols.get(row.symbol)?.places));
  const status = (row) => (row.busted ? html`<b class="mark">${row.busted < row.executed ? `${shares(row.busted)} busted` : "Busted"}</b>`
    : `${row.status[0].toUpperCase()}${row.status.slice(1)}`);
  const columns = [
    timeColumn("created"), symbolColumn, sideColumn,
    number("asked", "Shares", (row) => row.shares, (row) => shares(row.shares)),
    number("open", "Done", (row) => row.executed, (row) => shares(row.executed)),
    number("price", "Price", (row) => units(row.price), (row) => html`<b>${price(row)}</b>`),
    number("done", "Average", (row) => units(row.average_price), (row) => average(row.average_price)),
    { id: "result", name: "Result", sort: (row) => row.status, view: status },
    { id: "valid", name: "Reason", sort: (row) => row.reason, view: (row) => [conditionWords(row), row.reason].filter(Boolean).join("; ") },
  ];
  return html`<${Table} label="Done orders" columns=${columns} rows=${placed(list)} first="when" more=${older("done", list)}
    empty=${none(list, "No order has ended")} />`;
});

const Executions = memo(({ list, symbols }) => {
  const total = (row) => value(units(row.price), row.shares);
  const columns = [
    timeColumn("time"), symbolColumn, sideColumn,
    number("open", "Shares", (row) => row.shares, (row) => shares(row.shares)),
    number("price", "Price", (row) => units(row.price), (row) => html`<b class=${row.busted ? "busted" : ""}>${decimal(units(row.price), symbols.get(row.symbol)?.places)}</b>`),
    number("done", "Value", total, (row) => decimal(total(row))),
    ...(list.rows.some((row) => money(row.fee)) ? [number("fee", "Fee", (row) => money(row.fee), (row) => decimal(money(row.fee)))] : []),
    { id: "valid", name: "My order", sort: (row) => row.liquidity, view: (row) => (row.busted ? html`<b class="mark">Busted</b>` : LIQUIDITIES[row.liquidity]) },
  ];
  return html`<${Table} label="Executions" columns=${columns} rows=${placed(list)} first="when" more=${older("executions", list)}
    empty=${none(list, "Nothing has traded")} />`;
});

function Positions({ state }) {
  const rows = [...state.positions.values()].map((entry) => ({ ...entry, id: entry.symbol }));
  const last = (row) => state.statistics.get(row.symbol)?.price ?? null;
  const worth = (row) => (last(row) == null ? null : value(last(row), row.shares));
  const profit = (row) => openProfit(row, last(row));
  const columns = [
    symbolColumn,
    number("open", "Shares", (row) => row.shares, (row) => shares(row.shares)),
    number("done", "Available", (row) => row.available, (row) => shares(row.available)),
    number("bought", "Bought today", bought, (row) => shares(bought(row))),
    number("sold", "Sold today", sold, (row) => shares(sold(row))),
    number("average", "Average", (row) => units(row.average_price), (row) => average(row.average_price)),
    number("last", lastName(state.delay), last, (row) => decimal(last(row), state.symbols.get(row.symbol)?.places)),
    number("value", "Value", worth, (row) => decimal(worth(row))),
    number("profit", state.delay ? "Delayed profit" : "Open profit", profit, (row) => html`<${Profit} amount=${profit(row)} />`),
  ];
  return html`<${Table} label="Positions" columns=${columns} rows=${rows} first="value" empty="This account holds no shares." />`;
}

function Balances({ state: { balances } }) {
  if (!balances) return html`<p class="none"></p>`;
  const row = (name, text, strong) => html`<div class=${strong ? "strong" : ""}><dt>${name}</dt><dd>${decimal(money(text))}</dd></div>`;
  return html`<dl class="balances">${row("Cash", balances.cash)}${row("In open orders", balances.held)}${row("Available", balances.available, true)}
    ${Boolean(money(balances.fees)) && row("Fees today, less rebates", balances.fees)}</dl>`;
}

export function Tables({ state }) {
  const { tab, orders, executions, positions, confirm, link, status } = state;
  const open = [...orders.values()].filter((order) => order.open).length;
  const count = (number) => (number ? ` ${shares(number)}` : "");
  const orderTab = (text, end = "") => html`${text}<span class="wide"> orders</span>${end}`;
  const executed = `${count(executions.rows.length)}${executions.rows.length && (executions.next != null || executions.incomplete) ? "+" : ""}`;
  const tabs = [
    ["orders", orderTab("Open", count(open)), html`<${OpenOrders} state=${state} />`],
    ["done", orderTab("Done"), html`<${DoneOrders} list=${state.done} symbols=${state.symbols} />`],
    ["executions", `Executions${executed}`, html`<${Executions} list=${executions} symbols=${state.symbols} />`],
    ["positions", `Positions${count(positions.size)}`, html`<${Positions} state=${state} />`],
    ["balances", "Balances", html`<${Balances} state=${state} />`],
  ];
  const view = tabs.find(([name]) => name === tab)[2];
  const closed = !open || link.state !== "live" || status?.exchange !== "running" || refusesCancels(status);
  return html`<section class="tables" aria-label="My orders">
    <div class="tabs"><div role="tablist" onKeyDown=${moveFocus}>
      ${tabs.map(([name, text]) => html`<button role="tab" data-stop id="tab-${name}" aria-selected=${String(name === tab)} aria-controls="rows"
        tabindex=${name === tab ? 0 : -1} onClick=${() => set({ tab: name })}>${text}</button>`)}</div>
      <button class="small all" disabled=${closed} onClick=${cancelAll}>${confirm?.what === "cancel all" ? `Press again: cancel all ${open}` : `Cancel all${count(open)}`}</button>
    </div>
    <div id="rows" class="panel" role="tabpanel" aria-labelledby="tab-${tab}">${view}</div>
  </section>`;
}
