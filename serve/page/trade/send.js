// Acts on the exchange: place, change, cancel. Nothing here is repeated by itself: an order without an answer is asked
// for by its client order id, never sent again.

import { Problem, read, request } from "../net/rest.js";
import { setting } from "../state/settings.js";
import { get, say, set, setTicket } from "../state/store.js";
import { decimal, shares, typedMoney, units } from "../state/numbers.js";
import { serverNow } from "../state/times.js";
import { buttonWords, closedBecause, judge } from "./check.js";
import { fieldsOf } from "./kinds.js";
import { answer, refresh, takeOrders } from "./session.js";
import { changedWords, orderWords, outcomeWords, refusalWords, sideWord } from "./words.js";

const CONFIRM_MS = 3000;
const CANCELED_SHOWN_MS = 10_000;
const ASK_MS = 1000;
const ABSENT_TIMES = 3; // so often must the server say that there is no such order
const CONTENT = ["symbol", "side", "type", "shares", "price", "time_in_force", "stop_price", "peak", "hidden", "seconds", "short"];

let unseen = null; // the last order that was not placed after all

/** Does `act` only when it is asked for a second time within 3 s. */
export function twice(what, act) {
  const { confirm } = get();
  if (confirm?.what === what && confirm.until > serverNow()) {
    set({ confirm: null });
    return act();
  }
  const mine = { what, until: serverNow() + CONFIRM_MS };
  set({ confirm: mine });
  say("Press again to confirm.");
  setTimeout(() => get().confirm === mine && set({ confirm: null }), CONFIRM_MS);
}

/** Sends the ticket if it is complete and sending is possible. */
export function submit() {
  const state = get();
  if (state.ticket.sending || closedBecause(state)) return;
  const judged = judge(state);
  if (!judged.ready) return;
  const above = setting("askAbove").trim();
  // A value that cannot be read, or a cost that is not known, asks too.
  const asks = above && (judged.cost == null || judged.cost > (typedMoney(above) ?? 0n));
  const send = () => (state.ticket.changing ? change(judged) : place(judged));
  if (asks) twice(buttonWords(state.ticket, state.symbol, judged), send);
  else send();
}

async function place(judged) {
  const { ticket, symbol, status: { day } } = get();
  const order = {
    client_order_id: "", symbol, side: ticket.side, shares: judged.count, ...fieldsOf(ticket, judged.call),
    price: ticket.type === "market" ? null : decimal(judged.limit).replaceAll(",", ""),
  };
  const again = unseen && CONTENT.every((name) => order[name] === unseen[name]);
  order.client_order_id = again ? unseen.client_order_id : crypto.randomUUID();
  setTicket({ sending: order });
  try {
    accepted(await request("POST", "/v1/orders", order));
  } catch (problem) {
    if (!(problem instanceof Problem)) throw problem;
    if (problem.unknown) return ask(order, day);
    if (problem.code === "day_ended") return notFound(order, true);
    refusedOrder(problem, order, judged);
  }
}

function accepted(order, changed = false) {
  unseen = null;
  takeOrders([order]);
  refresh();
  if (order.status === "rejected") {
    return refusedOrder(new Problem(422, "", order.reason ?? "the exchange gave no reason"), order, judge(get()));
  }
  const text = changed && order.open ? `${changedWords(order)}.` : outcomeWords(order);
  setTicket({ sending: null, changing: null, shares: "", result: { kind: "good", title: text, text: "" } });
  say(text);
}

function refusedOrder(problem, order, judged) {
  const { title, text, fix } = problem.status === 422
    ? refusalWords(problem, order, judged)
    : { title: `Not sent: ${problem.message}`, text: "This order is not in the market." };
  setTicket({ sending: null, result: { kind: "bad", title, text, fix } });
  answer(`${order.client_order_id} no`, new Date(serverNow()).toISOString(), `${orderWords(order)} rejected`);
  say(`${title}. ${text}`, "assertive");
  refresh();
}

/** Asks what became of an order of `day` that has no answer yet, until the exchange's server knows. */
async function ask(order, day) {
  const title = "No answer yet.";
  const text = "The order may be in the market. Do not send it again; this page is asking the exchange.";
  set({ ticket: { ...get().ticket, sending: order, result: { kind: "unknown", title, text } } });
  say(`${title} ${text}`, "assertive");
  const target = `/v1/orders/client:${encodeURIComponent(order.client_order_id)}`;
  for (let absent = 0; absent < ABSENT_TIMES; ) {
    await new Promise((resolve) => setTimeout(resolve, ASK_MS));
    try {
      return accepted(await read(target));
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      absent = problem.status === 404 ? absent + 1 : 0;
    }
  }
  const now = await read("/v1/status").catch(() => get().status);
  notFound(order, now.day !== day);
}

/**
 * The server has no such order today. Sent again with the same content it keeps its id, so that it cannot double. But
 * if its day has `ended`, it may have traded then.
 */
function notFound(order, ended) {
  unseen = ended ? null : order;
  const [title, text] = ended
    ? ["The day ended before an answer came.", "The order is not in the market. That day's records say whether it traded."]
    : ["Not placed.", "The exchange did not get this order; it is not in the market. You can send it again."];
  setTicket({ sending: null, result: { kind: "bad", title, text } });
  say(`${title} ${text}`, "assertive");
}

async function change(judged) {
  const { ticket } = get();
  const old = ticket.changing;
  const wish = { price: decimal(judged.limit).replaceAll(",", ""), shares: judged.count + old.executed };
  setTicket({ sending: { changing: old.id } });
  try {
    accepted(await request("PATCH", `/v1/orders/${old.id}`, wish), true);
  } catch (problem) {
    const now = await read(`/v1/orders/${old.id}`).catch(() => null);
    if (now) takeOrders([now]);
    const reason = problem.message.replace(/\. The exchange also.*$|\.$/, "");
    const title = problem.unknown ? "No answer to the change yet." : `Change refused: ${reason}.`;
    const words = orderWords(old, old.open);
    const text = !now ? "Look at your open orders before you go on."
      : now.status === "open" ? `The old order stands: ${words}.`
      : now.status === "canceled" ? `The exchange also canceled the old order, ${words}.`
      : now.status === "filled" ? "The old order has traded." : "The order was changed.";
    setTicket({ sending: null, changing: null, shares: "", result: { kind: "bad", title, text } });
    say(`${title} ${text}`, "assertive");
  }
}

/** Opens an order in the ticket. */
export function openChange(order) {
  const spec = get().symbols.get(order.symbol);
  set({ screen: "trade" });
  setTicket({
    side: order.side, type: "limit", force: "day", more: null, changing: order, sending: null,
    shares: shares(order.open), price: decimal(units(order.price), spec?.places),
  });
}

/** Fills the ticket with a canceled order's values. */
export function placeAgain(order, open) {
  set({ screen: "trade" });
  const price = decimal(units(order.price));
  setTicket({ side: order.side, type: "limit", force: "day", more: null, changing: null, shares: shares(open), price });
}

function act(id, value) {
  const acts = new Map(get().acts);
  if (value) acts.set(id, value);
  else acts.delete(id);
  set({ acts });
}

/** Cancels at once. */
export async function cancel(order) {
  if (get().acts.has(order.id) || !order.open) return;
  act(order.id, { state: "canceling", order });
  try {
    const now = await request("DELETE", `/v1/orders/${order.id}`);
    takeOrders([now]);
    if (now.status === "filled") {
      const did = now.side === "buy" ? "bought" : "sold";
      tell(`Too late to cancel: all ${shares(now.shares)} shares were ${did} at ${decimal(units(now.price ?? now.average_price))}.`);
      return act(order.id, null);
    }
    act(order.id, { state: "canceled", order });
    say(`${orderWords(order, order.open)} canceled.`);
    setTimeout(() => { act(order.id, null); takeOrders([]); }, CANCELED_SHOWN_MS);
    refresh();
  } catch (problem) {
    act(order.id, null);
    tell(problem.unknown
      ? `No answer to the cancel yet. ${orderWords(order, order.open)} may still trade.`
      : `Not canceled: ${problem.message}`);
  }
}

/** Cancels all open orders, at the second press. */
export const cancelAll = () => twice("cancel all", async () => {
  try {
    const { canceled, still_open: left = [] } = await request("DELETE", "/v1/orders");
    if (left.length) tell(`Canceled: ${canceled.length}. Still open: ${left.length}. Only the program that placed them can cancel them.`);
    else say(`${canceled.length} orders canceled.`);
    refresh();
  } catch (problem) {
    tell(problem.unknown
      ? "No answer to the cancel yet. Your orders may still trade."
      : `Not canceled: ${problem.message}`);
  }
});

function tell(title) {
  setTicket({ result: { kind: "bad", title, text: "" } });
  say(title, "assertive");
}

/** Takes a price of the book, with the side that trades with it. Never sends. */
export function takePrice(price, sellers) {
  const { symbol, symbols, ticket } = get();
  const side = sellers ? "buy" : "sell";
  const changing = ticket.changing?.side === side ? ticket.changing : null;
  setTicket({ price: decimal(price, symbols.get(symbol).places), side: changing?.side ?? side, type: "limit", changing });
  say(`${sideWord(side)} at ${decimal(price)}.`);
}

/** Opens the ticket with the best price of the other side. */
export function takeBest(buying) {
  const { book } = get();
  const best = (buying ? book?.asks : book?.bids)?.[0];
  set({ screen: "trade" });
  if (best) takePrice(best.price, buying);
}
