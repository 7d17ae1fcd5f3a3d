// What the approval of a request changes: for each kind of its terms, present values beside new ones. Pure functions.

import { decimal, money, shares, signed } from "../state/numbers.js";
import { hour, tenths } from "../state/times.js";
import { percent } from "../views/parts.js";
import { count } from "./acts.js";

// A value is a text. An empty or missing one is not known.
const change = (what, now, after, by) => ({ what, now, after, by });
const cash = (text) => decimal(money(text));
const between = (low, high) => (low === high ? low : `${low} to ${high}`);

/** "+450.00 (+900.00%)" */
function priceChange(now, after) {
  const [from, to] = [money(now), money(after)];
  if (!from || to == null || from === to) return "";
  return `${signed(to - from)} (${percent(Math.round(Number((to - from) * 10_000n) / Number(from)))})`;
}

function price({ terms, symbol }) {
  const present = symbol.last ?? symbol.previous_close;
  const isOutside = money(terms.price) < money(symbol.price_min) || money(terms.price) > money(symbol.price_max);
  return {
    changes: [change(symbol.last || !present ? "Price of record" : "Price, from the previous close", cash(present) || "none",
      cash(terms.price), priceChange(present, terms.price))],
    facts: [["Price band", between(cash(symbol.price_min), cash(symbol.price_max))]],
    warning: isOutside && "The new price is outside the price band.",
  };
}

function bust({ terms, symbol, details: found }) {
  const gone = found ? terms.count - found.count : 0;
  if (found?.count === 0) return { warning: "Nothing is left to take back: it was busted since the request." };
  return {
    facts: [
      ["Matches", shares(found?.count)],
      ["Time", between(tenths(found?.from), tenths(found?.to))],
      ["Price", between(cash(found?.low), cash(found?.high))],
      ["Shares", shares(found?.shares)],
      ["Amount, without fees", cash(found?.amount)],
      ["Previous close", cash(symbol.previous_close)],
    ],
    changes: [change("Price of record", cash(symbol.last) || "none", null)],
    note: "That price changes if it comes from one of these matches.",
    warning: gone > 0 && `Busted since the request, and left out here: ${shares(gone)} of ${shares(terms.count)}.`,
  };
}

function transfer({ terms, details: balances }) {
  const places = terms.shares_of ? 0 : 2;
  const by = money(terms.amount) * (terms.withdraws ? -1n : 1n);
  const what = terms.shares_of ? `Shares of ${terms.shares_of}` : "Cash";
  const moved = (now) => [decimal(now, places), decimal(now + by, places)];
  const all = money(terms.outstanding);
  const outstanding = all == null ? [] : [change("Shares outstanding", ...moved(all))];
  const doubles = all > 0n && by >= all && `This at least doubles the shares outstanding of ${terms.shares_of}.`;
  if (!balances) return { changes: [change(what, null, null, signed(by, places)), ...outstanding], warning: doubles };
  // The exchange lists only the shares that an account has.
  const row = balances.find(({ asset }) => asset === (terms.shares_of ?? "cash")) ?? { free: "0", held: "0" };
  const [free, held] = [money(row.free), money(row.held)];
  return {
    changes: [change(what, ...moved(free + held), signed(by, places)), change("Not held by open orders", ...moved(free)), ...outstanding],
    warning: free + by < 0n ? "The account has too little that is free. The exchange refuses this as things stand." : doubles,
  };
}

function nextDay({ terms: { now, after }, symbol }) {
  const both = (what, text, by) => change(what, text(now), text(after), by);
  const changes = [
    both("Symbol on the next day", (day) => day.symbol ?? "delisted"),
    both("Split", ({ symbol, split: [fresh, old] }) => (symbol && fresh !== old ? `${shares(fresh)} for ${shares(old)}` : "none")),
    both("Cash for each share", (day) => (money(day.per_share) ? cash(day.per_share) : "none")),
    both("Next reference price", (day) => (day.symbol ? cash(day.reference) : "none"), priceChange(now.reference, after.reference)),
  ];
  return {
    changes: changes.filter((row) => row.now !== "none" || row.after !== "none"),
    facts: [["Present price", cash(symbol.last ?? symbol.previous_close)]],
    note: "The reference price assumes a close at the present price.",
    warning: after.warning,
  };
}

const add = ({ terms }) => ({
  changes: [change(terms.what, terms.exists ? "exists" : "does not exist", "exists")],
  warning: terms.exists && "This name was added since the request.",
});

const close = ({ seen: { market, status } }) => ({
  changes: [change("Market", market, "closed"), change("Trading ends", status?.hours && (status.hours.closes ? hour(status.hours.closes) : "not set"), "at once")],
  facts: [["Open now", status && count(status.open_orders, "order")]],
});

const key = ({ terms: { user, overlaps } }) => ({
  changes: [change(`Keys of ${user} that work`, overlaps ? "the old one" : "none", overlaps ? "both, until the day ends" : "the new one")],
});

const KINDS = { price, bust, transfer, next_day: nextDay, add, close, key };

/**
 * {changes: [{what, now, after, by}], facts: [[name, value]], note, warning}; each part may be missing. `seen`: the state.
 * `details`: a bust's matches or an account's balances, if they were read.
 */
export function changesOf(terms, seen, details) {
  const symbol = seen.symbols?.find((row) => row.name === terms?.symbol);
  const found = KINDS[terms?.kind]?.({ terms, seen, symbol, details }) ?? { warning: "The service does not know what this act changes." };
  return symbol?.company ? { ...found, facts: [["Company", symbol.company], ...(found.facts ?? [])] } : found;
}
