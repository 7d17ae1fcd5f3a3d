// The chart's candles: today's first, the newest by the stream, earlier ones when the chart asks for them.

import { read } from "../net/rest.js";
import { units } from "../state/numbers.js";
import { get, set } from "../state/store.js";
import { serverNow } from "../state/times.js";

const ASKED = 500;
const FEW = 12; // with fewer candles a shorter length says more, until somebody chooses one
const SHORTER = { "5m": "1m", "1m": "1s" };
const RETRY_MS = 2000; // the files of a day that has just ended are still being made

let subscribe = () => {};
let chosen = false; // somebody chose the length of candles
let turn = 0; // counts the loads: an answer for an older one is dropped

/** Takes the function that subscribes the stream's channel of candles. */
export const subscribeWith = (handler) => (subscribe = handler);

/** Loads the candles of the shown symbol anew. */
export const reloadCandles = () => load(chosen ? get().resolution : "5m");

/** Shows candles of a length, as somebody chose: 1s, 1m, 5m, 15m, 1h, 1d. */
export function showCandles(resolution) {
  chosen = true;
  load(resolution);
}

const change = (parts) => set({ candles: { ...get().candles, ...parts } });

function ask(range) {
  const { symbol, resolution } = get();
  return read(`/v1/symbols/${encodeURIComponent(symbol)}/candles?resolution=${resolution}&limit=${ASKED}${range}`);
}

async function load(resolution) {
  const { symbol, candles } = get();
  const key = `${symbol} ${resolution}`;
  const mine = ++turn;
  set({ resolution, candles: { key, list: [], known: false, ...(candles.key === key && candles), earlier: "unknown" } });
  const first = get().candles.list.at(-1)?.start ?? 0; // the stream tells this one and later ones
  subscribe({ channel: "candles", symbol, resolution });
  const answer = await ask("").catch(() => null);
  if (mine !== turn) return;
  if (!answer) return setTimeout(() => mine === turn && load(resolution), RETRY_MS);
  const list = answer.candles.map(candle);
  const now = get().candles;
  // After a lost connection the earlier candles stay, unless some are missing between them and the new ones.
  const older = list[0]?.start <= first ? now.list.filter((entry) => entry.start < list[0].start) : [];
  const newer = now.day === answer.day ? now.list.filter((entry) => entry.start > (list.at(-1)?.start ?? first)) : [];
  change({ day: answer.day, list: [...older, ...list, ...newer], earlier: "some" });
  if (get().candles.list.length < FEW) await loadEarlier();
  if (mine !== turn) return;
  const { list: all, earlier } = get().candles;
  if (!chosen && all.length < FEW && earlier === "none" && SHORTER[resolution]) return load(SHORTER[resolution]);
  change({ known: true });
}

/** Adds the candles before the oldest one, also those of past days. Does nothing while it is busy, or if there are none. */
export async function loadEarlier() {
  const { list, earlier } = get().candles;
  if (earlier !== "some") return;
  const mine = turn;
  change({ earlier: "loading" });
  const end = new Date(list[0]?.start ?? serverNow()).toISOString();
  const answer = await ask(`&start=1970-01-01&end=${end}`).catch(() => null);
  if (mine !== turn) return;
  if (!answer) {
    change({ earlier: "failed" });
    return setTimeout(() => mine === turn && change({ earlier: "some" }), RETRY_MS);
  }
  const now = get().candles.list;
  const older = answer.candles.map(candle).filter((entry) => !(entry.start >= now[0]?.start));
  change({ list: [...older, ...now], earlier: answer.next && older.length ? "some" : "none" });
}

/** Takes a message of the stream. */
export function onCandle(message) {
  const { key, list } = get().candles;
  if (key !== `${message.symbol} ${message.resolution}`) return;
  const newest = candle(message.candle);
  change({ day: message.day, list: [...list.filter((entry) => entry.start < newest.start), newest] });
  if (message.skipped) load(message.resolution); // the stream has left out candles before this one
}

function candle({ start, open, high, low, close, volume }) {
  return { start: Date.parse(start), volume, open: units(open), high: units(high), low: units(low), close: units(close) };
}
