// The tables of firms, sessions, accounts and symbols, and the record of acts.

import { shares } from "../state/numbers.js";
import { set } from "../state/store.js";
import { clock, dated } from "../state/times.js";
import { html, useState } from "../vendor/htm-preact.js";
import { focusDrawn, folded, moveFocus } from "../views/parts.js";
import { Table } from "../views/table.js";
import { authorWords, indicative, isTested } from "./acts.js";
import { chooseTarget } from "./desk.js";
import { askWho } from "./link.js";

const NEAR_PERCENT = 90; // of a limit: from here on it is marked

const text = (id, name, view = (row) => row[id]) => ({ id, name, view, sort: (row) => row[id] });
const figure = (id, name, view = (row) => shares(row[id])) => ({ ...text(id, name, view), number: true });
const price = (id, name) => ({ ...figure(id, name, (row) => row[id]), sort: (row) => Number(row[id] ?? 0) });
const marked = (is, content) => (is ? html`<b class="mark">${content}</b>` : content);
const title = (name) => text("name", name, (row) => html`<b title=${row.company}>${row.name}</b>`);
const FLOW = [figure("orders_per_second", "Orders/s"), figure("open_orders", "Open orders")];
const REJECTS = figure("rejects", "Rejects");

/** A halt or a mode of the exchange is named before a hold. */
const stateWord = ({ state, held }) => (!held ? state : ["call", "pause"].includes(state) ? "held" : `${state}, held`);

function symbolState(row) {
  const words = stateWord(row) + (row.call && row.state !== "halted" ? `, indicative: ${indicative(row.call)}` : "");
  const stop = row.halt ?? row.hold;
  return html`${marked(row.held || ["halted", "pause"].includes(row.state), words)}${stop && html` <span class="hint">${authorWords(stop)}</span>`}`;
}

/** Kind of target -> title, list in the state, first column to sort by, columns. */
const LISTS = {
  firm: ["Firms", "firms", "rejects", [title("Firm"), text("blocked", "State", (row) => marked(row.blocked, row.blocked && `Blocked by ${row.blocked}`)),
    figure("logged_in", "Sessions", (row) => `${row.logged_in} of ${row.sessions}`), ...FLOW,
    figure("open_percent", "Of limit", (row) => row.open_percent != null && marked(row.open_percent >= NEAR_PERCENT, `${row.open_percent}%`)), REJECTS]],
  user: ["Sessions", "sessions", "rejects", [title("User"), text("firm", "Firm"),
    text("logged_in", "Logged in", (row) => (!row.logged_in ? "no" : row.from ? `${row.from}, ${clock(row.since)}` : "yes")), ...FLOW, REJECTS]],
  account: ["Accounts", "accounts", "firm", [title("Account"), text("firm", "Firm"), price("cash", "Cash"),
    text("verified", "Verified", (row) => marked(!row.verified, row.verified ? "yes" : "no")), text("limits", "Limits")]],
  symbol: ["Symbols", "symbols", "volume", [title("Symbol"), { ...text("state", "State", symbolState), sort: stateWord },
    text("short_test", "Short test", (row) => isTested(row) && row.short_test),
    price("last", "Last"), figure("volume", "Volume"), price("price_min", "Band from"), price("price_max", "to"), text("next_day", "Next day")]],
};

function show(tab) {
  set({ tab });
  askWho();
}

export function Lists({ state: { seen, who, tab, draft } }) {
  const [name, list, first, all] = LISTS[tab];
  const columns = all.filter(({ id }) => id !== "short_test" || seen.symbols?.some(isTested)); // the table is narrow
  const [typed, setTyped] = useState({ tab, text: "" });
  const wanted = typed.tab === tab ? typed.text : "";
  const has = (row) => [row.name, row.letters, row.firm, folded(row.company)].some((name) => name?.includes(folded(wanted.trim())));
  const rows = (seen[list] ?? []).filter(has).map((row) => ({ ...(tab === "user" && who.get(row.name)), ...row, id: row.name }));
  const onKey = (event, row) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    chooseTarget(tab, row.name);
    focusDrawn(".verbs button");
  };
  return html`<section class="lists" aria-label="Members and symbols">
    <div class="tabs"><div role="tablist" onKeyDown=${moveFocus}>${Object.entries(LISTS).map(([kind, [name, list]]) => html`<button role="tab" data-stop
      aria-selected=${String(kind === tab)} tabindex=${kind === tab ? 0 : -1} onClick=${() => show(kind)}>${name} ${shares(seen[`${list}_total`] ?? seen[list]?.length)}</button>`)}</div>
      <label class="find"><input type="text" placeholder="Find" aria-label="Find in the list" autocomplete="off" spellcheck=${false} size="12"
        value=${wanted} onInput=${(event) => setTyped({ tab, text: event.target.value })} /></label></div>
    <div class="panel"><${Table} key=${tab} label=${name} columns=${columns} rows=${rows} first=${first} empty=${seen[list] ? "None." : seen.day ? "Loading…" : "No trading day has been read."}
      chosen=${(row) => draft.kind === tab && draft.target === row.name} onKey=${onKey} onPick=${(row) => chooseTarget(tab, row.name)} /></div>
  </section>`;
}

const OUTCOMES = { done: "", requested: "Requested: ", lapsed: "Lapsed without an answer: ", declined: "Declined: ", repeated: "Repeated: ", refused: "Refused: " };
const RECORD = [
  text("time", "Time", (row) => dated(row.time)),
  text("by", "By", (row) => (row.asked_by ?? row.by) + (row.member ? ` (${row.member})` : "")),
  text("asked_by", "Decided by", (row) => row.asked_by && row.by),
  text("deed", "Act", (row) => (row.outcome === "done" ? html`<b>${row.deed}</b>` : `${OUTCOMES[row.outcome]}${row.deed}${row.refusal ? ` (${row.refusal})` : ""}`)),
  text("why", "Why"),
  figure("number", "Log number"),
];

export function Record({ state: { seen, actsWanted } }) {
  // What has decided a request is newer than it, and so among these acts.
  const decided = new Set(seen.acts?.filter((act) => act.outcome !== "repeated").map((act) => act.request));
  const hasLapsed = (act) => act.outcome === "requested" && !decided.has(act.number) && Date.parse(act.lapses) <= (seen.as_of ?? seen.now);
  const rows = (seen.acts ?? []).map((row) => ({ ...row, id: row.number, outcome: hasLapsed(row) ? "lapsed" : row.outcome }));
  const more = seen.acts_total > rows.length && html`The newest ${shares(rows.length)} of ${shares(seen.acts_total)} acts.${" "}
    <button class="small" onClick=${() => set({ actsWanted: actsWanted * 2 })}>Show more</button>`;
  return html`<section class="record" aria-label="Record of acts"><h3>Record of acts <span>${seen.day}</span></h3>
    <div class="panel"><${Table} key=${seen.day} label="Acts" columns=${RECORD} rows=${rows} first="number" empty="No act yet." more=${more} /></div>
  </section>`;
}
