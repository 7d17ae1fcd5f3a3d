// Orders that are more than a limit or a market order for the day, and what fees add to an order. Pure functions.
//
// `ticket.more` is null for a plain order, else {kind, amount, valid, minutes}: `amount` is the stop price or the peak.

import { decimal, shares, typedPrice, typedShares, units } from "../state/numbers.js";
import { shortClock } from "../state/times.js";

const MINUTES_MAX = 1439;
const PEAKS_MAX = 50; // an order has at most so many peaks
const MILLION = 1_000_000n;

/** What "More" begins with. */
export const NOTHING_MORE = { kind: "", amount: "", valid: "day", minutes: "" };

/** [value, text, the word of /v1/limits that offers it] */
const KINDS = [["", "Ordinary"], ["stop", "Stop", "stop"], ["iceberg", "Iceberg", "iceberg"], ["hidden", "Hidden", "hidden"],
  ["short", "Short sale"]];
const VALIDS = [["day", "Day"], ["gtt", "For some minutes", "gtt"], ["gtc", "Till canceled", "gtc"],
  ["on_open", "On open", "on_open"], ["on_close", "On close", "on_close"]];

const isForAuction = (valid) => valid === "on_open" || valid === "on_close";

/** The choices of "More" that this venue has; null if it has none. */
export function choices(limits) {
  const offered = ([, , word]) => !word || limits?.order_kinds?.includes(word);
  return limits?.order_kinds?.length ? { kinds: KINDS.filter(offered), valids: VALIDS.filter(offered) } : null;
}

/** The time in force of the ticket's order. A market order in a call is one for its auction. */
export function forceOf({ type, force, more, changing }, call) {
  if (changing) return changing.time_in_force;
  if (type !== "market" || more?.kind === "stop" || isForAuction(more?.valid)) return more?.valid ?? force;
  return !call ? "ioc" : call.auction === "closing" ? "on_close" : "on_open";
}

/** The ticket's stop price, if it has one. */
export const stopOf = ({ more }) => (more?.kind === "stop" ? typedPrice(more.amount) : null);

/** The fields of a request that say what kind of order it is. */
export function fieldsOf(ticket, call) {
  const { type, more } = ticket;
  const fields = { type, time_in_force: forceOf(ticket, call) };
  if (more?.kind === "stop") {
    Object.assign(fields, { type: type === "market" ? "stop" : "stop_limit", stop_price: decimal(stopOf(ticket)).replaceAll(",", "") });
  }
  if (more?.kind === "iceberg") fields.peak = typedShares(more.amount);
  if (more?.kind === "hidden") fields.hidden = true;
  if (more?.kind === "short") fields.short = "short";
  if (fields.time_in_force === "gtt") fields.seconds = typedShares(more.minutes) * 60;
  return fields;
}

/** Why an order of this kind cannot be sent, or "". `figures`: the symbol's statistics. */
export function wrongKind(ticket, count, spec, { call, last } = { call: null, last: null }) {
  const { more, type, side, changing } = ticket;
  const force = forceOf(ticket, call);
  if (changing) return "";
  if (call && (force === "ioc" || force === "fok")) return "Nothing trades at once in a call: choose Day.";
  if (!more) return "";
  if (more.kind === "short" && side === "buy") return "For a short sale, choose Sell.";
  if (isForAuction(more.valid) && more.kind) return "An order for an auction must be an ordinary one.";
  if (more.valid === "on_open" && (!call || (call.auction === "closing" && !call.next))) return "On open needs an opening or re-opening call.";
  if (type === "market" && more.kind !== "stop" && (more.kind || force !== more.valid && more.valid !== "day")) return "This kind of order needs a limit price.";
  if (more.kind === "stop") {
    const stop = stopOf(ticket);
    if (!stop) return "Enter the stop price.";
    if (last != null && (side === "buy" ? stop <= last : stop >= last)) {
      return `The stop price must be ${side === "buy" ? "above" : "below"} the last price, ${decimal(last, spec.places)}.`;
    }
  }
  if (more.kind === "iceberg") {
    const peak = typedShares(more.amount);
    if (!peak) return "Enter how many shares to show.";
    if (count && peak >= count) return "Show fewer shares than the order has.";
    if (peak % spec.lot) return `Show a multiple of ${shares(spec.lot)} shares.`;
    if (peak * PEAKS_MAX < count) return `Show at least ${shares(Math.ceil(count / PEAKS_MAX / spec.lot) * spec.lot)} shares.`;
  }
  const minutes = typedShares(more.minutes);
  return force === "gtt" && !(minutes > 0 && minutes <= MINUTES_MAX) ? `Enter 1 to ${shares(MINUTES_MAX)} minutes.` : "";
}

/** What will happen to an order of which the book proves nothing: [its first words, the rest]. Else null. */
export function kindWords(ticket, call, spec) {
  const { more, side, changing } = ticket;
  const force = forceOf(ticket, call);
  const lives = { gtt: " It is canceled when its time is over.", gtc: " It stays for the next days." }[force] ?? "";
  const stop = changing ? !changing.triggered && units(changing.stop_price) : stopOf(ticket);
  if (stop) return ["Waits unseen", ` for a trade at ${decimal(stop, spec.places)} or ${side === "buy" ? "above" : "below"}, and then enters the market.${lives}`];
  if (isForAuction(force)) return [`Waits unseen for the ${force === "on_close" ? "closing " : ""}auction.`, " What does not trade there is canceled."];
  if (call) return [call.next ? `Joins the auction at ${shortClock(call.next)}.` : "Joins the auction.", ` What does not trade there waits in the book.${lives}`];
  if (ticket.type === "market" || changing || !(more?.kind || lives)) return null;
  const seen = { hidden: ", unseen", iceberg: `, ${more.amount} shares at a time` }[more.kind] ?? "";
  return ["Trades at once as far as it can.", ` The rest waits in the book${seen}.${lives}`];
}

/** "stop 47.00", "shows 100", "short, hidden", or "": what is special about an order of the API. */
export function conditionWords(order) {
  return [{ short: "short", exempt: "short exempt" }[order.short], displayWords(order)].filter(Boolean).join(", ");
}

function displayWords(order) {
  if (order.stop_price) return `stop ${decimal(units(order.stop_price))}${order.triggered ? ", triggered" : ""}`;
  return order.peak ? `shows ${shares(order.peak)}` : order.hidden ? "hidden" : "";
}

/** Shares of an open order that may be in the book that everybody sees. */
export function shownShares(order) {
  const waits = (order.stop_price && !order.triggered) || isForAuction(order.time_in_force);
  return waits || order.hidden || order.price == null ? 0 : Math.min(order.open, order.peak ?? order.open);
}

/** The highest fee of one share at `price`, rounded up as the exchange holds it. `fees`: /v1/fees. */
export function feeOfShare(fees, price) {
  if (!fees?.schedule || price == null) return 0;
  const millionths = (text) => (text.startsWith("-") ? 0 : Number(text.replace(".", ""))); // a rate has six decimals
  const rate = BigInt(Math.max(...[fees.remove, fees.add, fees.add_large, fees.hidden, fees.auction].map(millionths)));
  return Number((rate * BigInt(fees.basis === "amount" ? price : 10_000) + MILLION - 1n) / MILLION);
}
