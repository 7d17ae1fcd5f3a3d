// Keeps the market's part of the state current: first answers by REST, then the stream. Decides when data is old.
//
// link.state: "connecting" until the first data, "live", "lost". A lost link is live again only after the status, a new
// snapshot of the book, and, with a session, of orders and balances.

import { read } from "../net/rest.js";
import { sign } from "../net/sign.js";
import { Stream } from "../net/stream.js";
import { placesOf, units } from "../state/numbers.js";
import { get, say, set, setTicket } from "../state/store.js";
import { serverNow, setZone } from "../state/times.js";
import { afterChanges, fromSnapshot } from "./book.js";
import { onCandle, reloadCandles, subscribeWith } from "./candles.js";

const TRADES_KEPT = 100;
const DEPTHS = { L1: 1, "L2-5": 5, "L2-10": 10 }; // the other levels show all prices
const GAP_MS = 1000; // a gap that is repaired within this time is not worth a word

let stream;
let missing = new Set(); // what must arrive before the link is live
let gapTimer;
let traded = { day: "", seq: 0 }; // through which event of which day the trades are known
let listed = { day: "", seq: 0 }; // the same for the symbols and their rules
const viewers = { asked: 0, taken: 0 }; // numbers of the requests of loadViewer
const others = new Map(); // channel -> handler of another module
let refused = () => {}; // called when the stream does not take the login

/** Opens the stream and shows the first symbol. */
export function start() {
  stream = new Stream({ onMessage, onOpen, onLost });
  stream.subscribe("status", { channel: "status" });
  stream.subscribe("statistics", { channel: "statistics" });
  subscribeWith((channel) => stream.subscribe("candles", channel));
  setInterval(() => set({ now: serverNow() }), 1000);
  addEventListener("hashchange", () => show(named()));
}

/** The symbol that the address names, if any: links can be cut off anywhere, also inside a "%2F". */
function named() {
  try {
    return decodeURIComponent(location.hash.slice(1));
  } catch {
    return "";
  }
}

/** Lets another module handle a channel; `needed`: the link is not live without its first message. */
export function addChannel(channel, handler) {
  others.set(channel, handler);
  stream.subscribe(channel, { channel });
}

export function removeChannel(channel) {
  others.delete(channel);
  stream.unsubscribe(channel);
  arrived(channel);
}

/** Lets another module act when a connection is open and not logged in. */
export const onRefused = (handler) => (refused = handler);

/** Logs the open connection in; without a key it does nothing. */
export async function logIn() {
  const signed = await sign("GET", "/v1/stream");
  if (signed) stream.send({ op: "login", ...signed });
}

const needed = () => ["status", "symbols", "book", ...(get().session ? ["orders", "executions", "account"] : [])];

async function onOpen() {
  missing = new Set(needed());
  await logIn();
  loadSymbols();
}

function onLost(wait, silence) {
  clearTimeout(gapTimer);
  gapTimer = undefined;
  missing = new Set(needed());
  const { link } = get();
  const lost = link.state === "live" ? { state: "lost", since: serverNow() - silence } : {};
  set({ link: { ...link, ...lost, retryAt: serverNow() + wait, backAt: 0 }, confirm: null });
  if (lost.state) say("Connection lost. Prices are old. Nothing can be sent.", "assertive");
}

/** Notes that a part of the state is new; with the last one the link is live. */
export function arrived(part) {
  missing.delete(part);
  const { link } = get();
  if (missing.size || link.state === "live") return;
  const back = link.state === "lost";
  set({ link: { state: "live", since: 0, retryAt: 0, backAt: back ? serverNow() : 0 } });
  if (back) say(`Connected again. ${get().delay ? "Orders" : "Prices and orders"} are up to date.`);
}

/** Asks what this viewer may see, which a login can change. Data that was seen otherwise is dropped. True if it was. */
export async function loadViewer() {
  const turn = ++viewers.asked;
  const { venue, level, delay_seconds: delay = 0 } = await read("/v1/status");
  if (turn < viewers.taken) return false; // asked before a login, and answered after it
  viewers.taken = turn;
  const viewer = { venue: venue ?? get().venue, delay, depth: DEPTHS[level] ?? Infinity };
  const differs = get().symbol != null && (delay !== get().delay || viewer.depth !== get().depth);
  set({ ...viewer, ...(differs && { book: null, trades: [], statistics: new Map(), candles: { key: "", list: [] } }) });
  return differs;
}

/** Loads symbols and their figures, and subscribes the shown one. Repeats until it has them. */
export function reload() {
  missing.add("symbols");
  loadSymbols();
}

async function loadSymbols() {
  try {
    await loadViewer(); // first: no price appears without its delay
    const [hours, list, { statistics }] = await Promise.all(
      ["/v1/hours", "/v1/symbols", "/v1/statistics"].map((target) => read(target)),
    );
    const { symbols } = list;
    setZone(hours.zone);
    set({ hours });
    takeSymbols(list);
    takeStatistics(statistics, new Map(symbols.map((entry) => [entry.symbol, entry.state])));
    arrived("symbols");
    const wanted = get().symbol ?? named();
    show(get().symbols.has(wanted) ? wanted : symbols[0]?.symbol, true);
    if (!symbols.length) arrived("book");
  } catch (problem) {
    if (problem.status === undefined) throw problem;
    setTimeout(() => missing.has("symbols") && loadSymbols(), 1000);
  }
}

function takeSymbols({ day, seq, symbols }) {
  listed = { day, seq };
  set({ symbols: new Map(symbols.map((entry) => [entry.symbol, specification(entry)])) });
}

/** An operator has added a symbol, changed a band, or announced something. If the request fails, the next status causes another one. */
async function followSymbols({ day, symbols_seq, next_day_seq }) {
  const isNews = (seq) => day === listed.day && seq > listed.seq;
  if (!isNews(symbols_seq) && !isNews(next_day_seq)) return;
  const list = await read("/v1/symbols").catch(() => null);
  if (list?.day !== day || !isNews(list.seq)) return;
  takeSymbols(list);
  if (!get().symbol) show(list.symbols[0]?.symbol);
}

function specification(entry) {
  const ticks = entry.ticks.map((range) => ({ from: units(range.from) ?? 0, tick: units(range.tick) }));
  const next = entry.next_day;
  return {
    symbol: entry.symbol, lot: entry.lot, ticks, places: placesOf(ticks), protection: units(entry.protection),
    protectionPercent: entry.protection_percent == null ? null : Number(entry.protection_percent),
    priceMin: units(entry.price_min), priceMax: units(entry.price_max), lacksBand: entry.has_band === false, company: entry.company,
    nextDay: next && { symbol: next.symbol, splitNew: next.split_new, splitOld: next.split_old, perShare: units(next.per_share) },
  };
}

function takeStatistics(rows, states) {
  const statistics = new Map(get().statistics);
  for (const row of rows) {
    const before = statistics.get(row.symbol);
    const [last, opened, previous] = [row.last, row.open, row.previous_close].map(units);
    const base = previous ?? opened; // on a venue's first day the change counts from the first trade
    statistics.set(row.symbol, {
      symbol: row.symbol, last, opened, previous,
      price: last ?? previous, // before the day's first trade the previous close stands for it
      change: last == null || base == null ? null : last - base,
      percent: last == null || !base ? null : Math.round(((last - base) * 10_000) / base), // hundredths of a per cent
      high: units(row.high), low: units(row.low), volume: row.volume,
      state: row.state ?? states?.get(row.symbol) ?? before?.state ?? "open",
      halt: row.halt, // an operator's: {reason, since}
      held: row.held, // an operator holds the call
      shortTest: row.short_test === "off" ? undefined : row.short_test, // "started" or "continues"
      call: row.call && { ...row.call, price: units(row.call.price), next: row.next_auction }, // {auction, price, volume, surplus, surplus_side, next}
      auctionsOnly: row.auctions_only,
    });
  }
  set({ statistics });
}

/** Shows a symbol; `again` also if it is shown already. */
export function show(symbol, again = false) {
  const state = get();
  if (!symbol || !state.symbols.has(symbol) || (symbol === state.symbol && !again)) return;
  if (symbol !== state.symbol) {
    setTicket({ price: "", shares: "", more: null, changing: null });
    set({ symbol, book: null, trades: [], confirm: null });
    history.replaceState(null, "", `#${encodeURIComponent(symbol)}`);
    document.title = `${symbol} · ${state.venue}`;
  }
  stream.subscribe("book", { channel: "book", symbol });
  stream.subscribe("trades", { channel: "trades", symbol });
  reloadCandles();
}

function onMessage(message) {
  if (message.type === "day") {
    set({ trades: [], candles: { key: "", list: [] } });
    return reload();
  }
  if (message.code === "failed") return stream.lost(); // a channel has ended: all of them begin again
  if (message.code === "too_many_requests") return stream.repeat();
  if (message.code === "not_logged_in") return refused();
  const handler = handlers[message.channel] ?? others.get(message.channel);
  handler?.(message);
}

const handlers = {
  status(status) {
    const before = get().status;
    const since = status.since ?? (before?.market === status.market ? before.since : before && status.time);
    set({ status: { ...status, since } });
    if (before && before.market !== status.market) {
      read("/v1/hours").then((hours) => set({ hours }), () => {});
      say(`Market ${status.market}.`, "assertive");
    }
    followSymbols(status);
    arrived("status");
  },
  statistics: (message) => takeStatistics(message.statistics),
  book(message) {
    const state = get();
    if (message.symbol !== state.symbol) return;
    const book = message.type === "snapshot" ? fromSnapshot(message) : afterChanges(state.book, message);
    if (!book) return gap();
    clearTimeout(gapTimer);
    gapTimer = undefined;
    set({ book });
    arrived("book");
  },
  trades(message) {
    if (message.symbol !== get().symbol) return;
    // Without a connection the page missed trades that are not told again, or a new day, whose matches count from 1.
    const kept = message.day === traded.day && message.prev <= traded.seq ? get().trades : [];
    const before = kept.map((entry) => (message.busted?.includes(entry.match) ? { ...entry, busted: true } : entry));
    traded = { day: message.day, seq: message.seq };
    const fresh = message.trades.map((entry) => ({
      match: entry.match, at: entry.time, price: units(entry.price), shares: entry.shares,
      taker: entry.auction ? "auction" : entry.aggressor, busted: entry.busted || message.busted?.includes(entry.match),
    }));
    const known = new Set(before.map((entry) => entry.match));
    const added = fresh.filter((entry) => !known.has(entry.match)).reverse();
    set({ trades: [...added, ...before].sort((a, b) => b.match - a.match).slice(0, TRADES_KEPT) });
    if (message.busted?.length) {
      set({ candles: { key: "", list: [] } }); // a candle may be gone, which no message says
      reloadCandles();
    }
  },
  candles: onCandle,
};

/** A message of the book is missing: asks for a new one, and calls the data old if that takes too long. */
function gap() {
  if (gapTimer) return;
  stream.renew("book");
  gapTimer = setTimeout(() => {
    gapTimer = undefined;
    stream.lost();
  }, GAP_MS);
}
