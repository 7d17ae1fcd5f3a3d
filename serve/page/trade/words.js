// What the page says about orders, in the exchange's words. Pure functions.

import { average, decimal, shares, units } from "../state/numbers.js";
import { hour, shortClock } from "../state/times.js";
import { conditionWords } from "./kinds.js";

const did = { buy: "Bought", sell: "Sold" };

/** With a full stop, unless it has one. */
const sentence = (text) => text.replace(/(?<![.!?])$/, ".");

/** "Buy", "Sell" */
export const sideWord = (side) => (side === "buy" ? "Buy" : "Sell");

/** "Buy 300 ALPH at 47.98" */
export function orderWords(order, count = order.shares) {
  const price = order.type === "market" || order.price == null ? "at market" : `at ${decimal(units(order.price))}`;
  const condition = conditionWords(order);
  return `${sideWord(order.side)} ${shares(count)} ${order.symbol} ${price}${condition && ` (${condition})`}`;
}

/** "Sold 500 ALPH at 48.08" */
export const executionWords = (execution, count, atLeast) =>
  `${did[execution.side]} ${atLeast ? "at least " : ""}${shares(count)} ${execution.symbol} at ${decimal(units(execution.price))}`;

/** "Opening call": the name of a symbol's call. That of a timetable has its time. */
export const callWords = (call) => call.next ? `Auction at ${shortClock(call.next)}` : ({ opening: "Opening call", reopening: "Re-opening call", closing: "Closing call" })[call.auction] ?? "Call";

/** "48.02" when everything traded at one price, else "48.0245 on average". */
function paid(order) {
  const text = average(order.average_price);
  return text.endsWith("00") ? text.slice(0, -2) : `${text} on average`;
}

/** "Changed to buy 200 ALPH at 48.00" */
export function changedWords(order) {
  const words = orderWords(order, order.open);
  return `Changed to ${words[0].toLowerCase()}${words.slice(1)}`;
}

/** What the exchange took: a new order, one of the day before, or the change of an old one. */
export const takenWords = (order) => (order.replaces ? changedWords(order) : `${orderWords(order)} ${order.carried ? "carried over from the day before" : "accepted"}`);

/** Who or what has canceled an order, unless its sender expects it. */
function because({ reason, reason_code: code }) {
  const cause = { requested: "", immediate: "", operator: " by an operator", risk_officer: " by your risk officer" }[code];
  return cause ?? (reason && !reason.startsWith("no more shares") ? `: ${reason}` : "");
}

/** "Buy 300 ALPH at 47.98 canceled by an operator" */
export const canceledWords = (order, count) => `${orderWords(order, count)} canceled${because(order)}`;

/** " Reason: News pending." for an operator's halt that has one; else empty. */
export const haltWords = (halt) => (halt?.reason ? ` Reason: ${sentence(halt.reason)}` : "");

/** Why the account cannot trade: {title, text}, or null. `entry`: /v1/order-entry. */
export function barredWords(entry) {
  if (entry?.firm_blocked) return { title: "Your firm is blocked.", text: "You can neither place nor cancel orders. Its risk officer can cancel them." };
  if (entry?.verified === false) return { title: "This account is not verified.", text: "It can trade when an operator has verified it." };
  return entry?.enabled === false ? { title: "Order entry is disabled for this account.", text: "You can cancel orders." } : null;
}

/** The server's words for a refusal, without what it says to programs, and without a full stop. */
export const causeWords = (problem) => problem.message.replace(/\. The exchange also.*$|; GET \/v1\/.*$|\.$/, "");

/** True while the exchange has halted itself. During an operator's halt it takes cancels. */
export const refusesCancels = (status) => status?.market === "halted" && !status.cancels;

/** What has become of an order, as a result of the ticket. */
export const outcomeMessage = (order) => ({ kind: order.status === "rejected" || order.busted ? "bad" : "good", title: outcomeWords(order) });

/** What has become of an order. */
export function outcomeWords(order) {
  const all = shares(order.shares);
  if (order.status === "rejected") return `Rejected: ${order.reason ?? "the exchange gave no reason"}.`;
  if (order.status === "replaced") return `${orderWords(order)} was changed.`;
  if (order.busted) {
    const part = order.busted < order.executed ? `${shares(order.busted)} of the` : "all";
    const waits = order.open ? ` ${shares(order.open)} are still open.` : "";
    return `Busted: ${part} ${shares(order.executed)} ${order.symbol} that you ${did[order.side].toLowerCase()} have gone back.${waits}`;
  }
  if (!order.executed) {
    if (order.open) return `${orderWords(order)} accepted.`;
    return `Nothing traded. ${orderWords(order)} was canceled${because(order)}.`;
  }
  if (order.executed === order.shares) return `${did[order.side]} ${all} ${order.symbol} at ${paid(order)}.`;
  const part = `${did[order.side]} ${shares(order.executed)} of ${all} ${order.symbol} at ${paid(order)}.`;
  const rest = shares(order.shares - order.executed);
  const waits = order.price == null ? "wait" : `wait at ${decimal(units(order.price))}`;
  return order.open ? `${part} ${shares(order.open)} ${waits}.` : `${part} ${rest} were canceled${because(order)}.`;
}

/** "the best prices", "5 levels": what somebody sees of a book. */
export const levelWords = (depth) => (depth === 1 ? "the best prices" : `${depth} levels`);

/** When the market opens today, such as "09:30"; empty if that has passed or is not known. */
export const opening = ({ hours, now }) => (Date.parse(hours?.opens) > now ? hour(hours.opens) : "");

/** Why this host of a cluster takes no orders now: {title, text}, or null. `cluster`: that of /v1/status, if any. */
export function elsewhere(cluster) {
  if (!cluster) return null;
  if (!cluster.node) return { title: "This host's node does not answer.", text: "These prices may be old. Use another host." };
  if (!cluster.leader) return { title: "The cluster has no leader.", text: "Trading continues after an election." };
  if (cluster.active) return null;
  return { title: "This host takes no orders.", text: `The leader is node ${cluster.leader}, at level ${cluster.level}. This is node ${cluster.node}.` };
}

/** A refusal in full: what happened, what it means, the way out. `facts` come from trade/check.js. */
export function refusalWords(problem, order, facts) {
  const gone = "This order is not in the market.";
  const { limits, left, available, cost, spec } = facts;
  switch (problem.code) {
    case "volume_limit":
      if (left == null || left >= order.shares) break; // the firm's limit, or one that was just lowered
      return {
        title: `Rejected: daily limit for ${order.symbol}`,
        text: `Your limit is ${shares(limits.day_shares)} shares a day; ${shares(left)} are left. ${gone}`,
        fix: left > 0 && left < order.shares ? { label: `Change to ${shares(left)} shares`, ticket: { shares: shares(left) } } : undefined,
      };
    case "fat_finger":
      if (!(units(order.price) < spec.priceMin || units(order.price) > spec.priceMax)) break; // the collar, or a new band
      return {
        title: "Rejected: price outside the band",
        text: `Prices from ${decimal(spec.priceMin, spec.places)} to ${decimal(spec.priceMax, spec.places)} are taken. ${gone}`,
      };
    case "aggregate_exposure":
      if (order.side === "sell") {
        return { title: "Rejected: not enough shares", text: `${shares(available)} are available. ${gone}` };
      }
      return {
        title: "Rejected: not enough cash",
        text: `The order needs ${decimal(cost)}; ${decimal(available)} are available. ${gone}`,
      };
  }
  const reason = causeWords(problem).replace(/^rejected:? */i, "");
  return { title: `Rejected: ${reason}`, text: gone };
}
