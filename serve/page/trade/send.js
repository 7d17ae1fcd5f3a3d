// Places and changes orders. Nothing here is repeated by itself. The outcome of a request without an answer is unknown until the
// exchange shows it, or until the request can no longer arrive.

import { ARRIVES_MS, Problem, read, request } from "../net/rest.js";
import { setting } from "../state/settings.js";
import { get, say, set, setTicket } from "../state/store.js";
import { decimal, shares, typedMoney, units } from "../state/numbers.js";
import { serverNow } from "../state/times.js";
import { buttonWords, closedBecause, judge } from "./check.js";
import { fieldsOf } from "./kinds.js";
import { about, onOrder, report } from "./outcome.js";
import { answer, known, newest, refresh, takeOrders } from "./session.js";
import { causeWords, changedWords, orderWords, outcomeMessage, outcomeWords, refusalWords, sideWord } from "./words.js";

const CONFIRM_MS = 3000;
const ASK_MS = 1000;
const DAY_ENDED = { kind: "bad", title: "The day ended before an answer came.", text: "That day's records say whether it traded." };
const CONTENT = ["symbol", "side", "type", "shares", "price", "time_in_force", "stop_price", "peak", "hidden", "seconds", "short"];

let unseen = null; // the last order that was called not placed, until the exchange has it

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
  const arrivesUntil = serverNow() + ARRIVES_MS;
  setTicket({ sending: order });
  try {
    placed(await request("POST", "/v1/orders", order));
  } catch (problem) {
    if (!(problem instanceof Problem)) throw problem;
    // The server has had this request, so it knows the order if there is one.
    if (problem.unknown) return awaitOrder(order, day, problem.code === "outcome_unknown" ? 0 : arrivesUntil);
    if (problem.code === "day_ended") return report(DAY_ENDED, { sending: null });
    // This may answer a copy that the network has made, after the first one was carried out.
    const found = problem.status !== 422 && known().find((it) => isOf(order, it));
    if (found) placed(found);
    else refused(problem, order, judged);
  }
}

const isOf = (sent, order) => order.client_order_id === sent.client_order_id;

/** The exchange has `order`. `entered`: what becomes of the ticket's entries. */
function placed(order, entered = { sending: null, shares: "" }) {
  unseen = null;
  takeOrders([order]);
  refresh();
  report(about(newest(order), outcomeMessage), order.status === "rejected" ? { sending: null } : entered);
}

function refused(problem, order, judged) {
  const isRejected = problem.status === 422;
  if (isRejected) unseen = null;
  const words = isRejected ? refusalWords(problem, order, judged) : { title: `Not sent: ${causeWords(problem)}.`, text: "This order is not in the market." };
  report({ kind: "bad", ...words }, { sending: null });
  answer(`${order.client_order_id} no`, new Date(serverNow()).toISOString(), `${orderWords(order)} ${isRejected ? "rejected" : "not sent"}`);
  refresh();
}

/**
 * Waits for an order that `shows` the outcome of a request, from the stream or by reading `target` each second. Gives null if the
 * server has shown no such order after `arrivesUntil`, while the exchange ran.
 */
async function inquire(shows, target, arrivesUntil) {
  const { promise, resolve } = Promise.withResolvers();
  const stop = onOrder((order) => shows(order) && resolve(order));
  let isOpen = true;
  (async () => {
    const found = known().find(shows);
    if (found) return resolve(found);
    while (isOpen) {
      await new Promise((later) => setTimeout(later, ASK_MS));
      const isFinal = serverNow() > arrivesUntil;
      // A 404 without a code is a proxy's.
      const isAnswered = await read(target).then((order) => takeOrders([order]) ?? true, (problem) => problem.status === 404 && problem.code);
      if ((isFinal && isAnswered && get().status?.exchange !== "starting") || !get().session) resolve(null);
    }
  })();
  return promise.finally(() => {
    isOpen = false;
    stop();
  });
}

/** True if `day` is over, also where the stream has not said so yet. */
const hasEnded = async (day) => (await read("/v1/status").catch(() => get().status)).day !== day;

async function awaitOrder(order, day, arrivesUntil) {
  report({ kind: "unknown", title: "No answer yet.", text: "The order may be in the market. Do not send it again; this page is asking the exchange." });
  const found = await inquire((it) => isOf(order, it), `/v1/orders/client:${encodeURIComponent(order.client_order_id)}`, arrivesUntil);
  if (found) return placed(found);
  if (!get().session) return setTicket({ sending: null, result: null });
  if (await hasEnded(day)) return report(DAY_ENDED, { sending: null });
  // Sent again with the same content it keeps its id, so that it cannot double.
  unseen = order;
  report({ kind: "bad", title: "Not placed.", text: "The exchange did not get this order; it is not in the market. You can send it again." }, { sending: null });
}

// A copy that the network has made may arrive after all.
onOrder((order) => unseen && isOf(unseen, order) && !get().ticket.sending && placed(order, {}));

async function change(judged) {
  const { ticket: { changing: old }, status: { day } } = get();
  const wish = { price: decimal(judged.limit).replaceAll(",", ""), shares: judged.count + old.executed };
  const isChanged = (order) => order.replaces === old.id || (order.id === old.id && wish.shares < old.shares && order.shares === wish.shares);
  const changed = (order) => (order.open && order.executed === old.executed ? { kind: "good", title: `${changedWords(order)}.` } : outcomeMessage(order));
  const end = (result) => report(result, { sending: null, changing: null, shares: "" });
  const arrivesUntil = serverNow() + ARRIVES_MS;
  setTicket({ sending: wish });
  const problem = await request("PATCH", `/v1/orders/${old.id}`, wish).then((order) => takeOrders([order]), (problem) => problem);
  if (problem?.unknown) {
    report({ kind: "unknown", title: "No answer to the change yet.", text: "The order may have its old terms or the new ones; this page is asking the exchange." });
    await inquire((order) => isChanged(order) || (order.id === old.id && !order.open), `/v1/orders/${old.id}`, arrivesUntil);
  } else if (problem) {
    await read(`/v1/orders/${old.id}`).then((order) => takeOrders([order]), () => {});
  }
  const { replaced_by: next } = newest(old);
  if (next && !known().some(isChanged)) await read(`/v1/orders/${next}`).then((order) => takeOrders([order]), () => {});
  refresh();
  const now = known().find(isChanged) ?? newest(old);
  if (!problem || (isChanged(now) && now.status !== "rejected")) return end(about(now, changed));
  if (problem.unknown && (await hasEnded(day))) return end(DAY_ENDED);
  const title = problem.unknown ? "Not changed." : `Change refused: ${causeWords(problem)}.`;
  const stands = (order) => (order.open ? `The old order stands: ${orderWords(order, order.open)}.` : outcomeWords(order));
  end(about(newest(old), (order) => (isChanged(order) && order.status !== "rejected" ? changed(order) : { kind: "bad", title, text: stands(order) })));
}

/** Opens an order in the ticket. */
export function openChange(order) {
  const spec = get().symbols.get(order.symbol);
  set({ screen: "trade" });
  if (get().ticket.sending) return;
  setTicket({
    side: order.side, type: "limit", force: "day", more: null, changing: order,
    shares: shares(order.open), price: decimal(units(order.price), spec?.places),
  });
}

/** Fills the ticket with a canceled order's values. */
export function placeAgain(order, open) {
  set({ screen: "trade" });
  const price = decimal(units(order.price));
  setTicket({ side: order.side, type: "limit", force: "day", more: null, changing: null, shares: shares(open), price });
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
