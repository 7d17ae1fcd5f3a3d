// The page's whole state: one object that is replaced, never changed in place. Views read it, nothing else keeps state
// that others need. Changes are drawn once per frame, however many there were.

import { useEffect, useState } from "../vendor/htm-preact.js";

/** A list of trade/lists.js before its first page. */
export const NO_ROWS = { rows: [], next: "", past: false, state: "", most: 0 };

let state = {
  now: Date.now(), // the server's time in ms, moved on once a second
  link: { state: "connecting", since: 0, retryAt: 0, backAt: 0 }, // connecting, live, lost; see market/feed.js
  status: null, // /v1/status
  venue: "rialto", // its name
  delay: 0, // seconds by which this viewer's market data is late
  depth: Infinity, // price levels of each side that this viewer sees
  hours: null, // /v1/hours
  symbols: new Map(), // name -> {symbol, lot, ticks, places, priceMin, priceMax, protection, protectionPercent, company, nextDay}
  statistics: new Map(), // name -> {last, change, percent, ..., state}
  symbol: null,
  resolution: "5m",
  book: null, // {symbol, seq, bids, asks}: levels {price, shares, orders}, best first
  trades: [], // newest first
  candles: { key: "", list: [] }, // oldest first; key names symbol and resolution; `earlier`: some, loading, failed, none
  session: null, // {key, account, firm, role}: the secret is not part of the state
  loginError: "",
  orders: new Map(), // id -> order
  executions: NO_ROWS,
  done: NO_ROWS, // orders that are not open any more
  positions: new Map(),
  balances: null, // {cash, available, held}
  limits: null,
  fees: null, // /v1/fees
  entry: null, // /v1/order-entry
  cancelAt: null, // time of the automatic cancel, if this page set one
  acts: new Map(), // order id -> {state: "canceling" | "canceled", at}
  answers: [], // {id, at, text}, newest first
  ticket: {
    side: "buy", type: "limit", force: "day", shares: "", price: "",
    more: null, // see trade/kinds.js
    changing: null, // the order that is being changed
    sending: null, // the request that has no answer yet
    result: null, // see trade/outcome.js; `fix` is {label, ticket}
  },
  notice: null, // of a cancel that has failed; see trade/outcome.js
  confirm: null, // {what, until}: an act that waits for its second press
  chosen: null, // id of the order selected in the table
  panel: null, // "help", "about", "account" or "symbols"
  tab: "orders", // of the tables
  screen: "trade", // of the phone
  say: { polite: "", assertive: "" }, // for screen readers
};

const listeners = new Set();
let planned = false;

/** The state as it is now. */
export const get = () => state;

/** Replaces parts of the state. */
export function set(parts) {
  state = { ...state, ...parts };
  if (planned) return;
  planned = true;
  requestAnimationFrame(() => {
    planned = false;
    draw();
  });
}

/** Draws the state now: for what must be there before the next key. */
export function draw() {
  for (const listener of listeners) listener(state);
}

/** Changes the ticket. Whatever somebody enters takes away the last result, but not that an answer is still missing. */
export function setTicket(parts) {
  const { ticket } = state;
  set({ ticket: { ...ticket, result: ticket.sending ? ticket.result : null, ...parts } });
}

/** Says something to screen readers: politely, or at once. */
export const say = (text, how = "polite") => set({ say: { ...state.say, [how]: text } });

/** Draws a component again whenever the state changes. */
export function useStore() {
  const [seen, setSeen] = useState(state);
  useEffect(() => {
    listeners.add(setSeen);
    setSeen(state);
    return () => listeners.delete(setSeen);
  }, []);
  return seen;
}
