// Cancels. One that fails leaves a notice, which is seen from every part of the page.

import { request } from "../net/rest.js";
import { get, say, set } from "../state/store.js";
import { about, notify } from "./outcome.js";
import { twice } from "./send.js";
import { newest, refresh, takeOrders } from "./session.js";
import { causeWords, orderWords, outcomeWords } from "./words.js";

const CANCELED_SHOWN_MS = 10_000;

const bad = (title, text = "") => ({ kind: "bad", title, text });

function act(id, value) {
  const acts = new Map(get().acts);
  if (value) acts.set(id, value);
  else acts.delete(id);
  set({ acts });
}

/** The words for each state of an order whose cancel has had this `problem`, or none. */
const failureWords = (problem) => (order) => {
  if (order.status === "filled") return bad("Too late to cancel.", outcomeWords(order));
  if (order.status === "canceled") return null;
  const stands = order.open ? `${orderWords(order, order.open)} may still trade.` : outcomeWords(order);
  return bad(problem?.unknown ? "No answer to the cancel yet." : `Not canceled: ${problem ? causeWords(problem) : "the order has changed"}.`, stands);
};

/** Cancels at once. */
export async function cancel(order) {
  if (get().acts.has(order.id) || !order.open) return;
  act(order.id, { state: "canceling", order });
  const problem = await request("DELETE", `/v1/orders/${order.id}`).then((now) => takeOrders([now]), (problem) => problem);
  const now = newest(order);
  refresh();
  if (now.status !== "canceled") {
    act(order.id, null);
    return notify(about(now, failureWords(problem)));
  }
  act(order.id, { state: "canceled", order });
  say(`${orderWords(order, order.open)} canceled.`);
  setTimeout(() => { act(order.id, null); takeOrders([]); }, CANCELED_SHOWN_MS);
}

/** Cancels all open orders, at the second press. Its notice is shown while one of the orders in `whileOpen` is open. */
export const cancelAll = () => twice("cancel all", async () => {
  const whileOpen = [...get().orders.keys()];
  notify(null);
  try {
    const { canceled, still_open: left = [] } = await request("DELETE", "/v1/orders");
    if (left.length) notify({ ...bad(`Canceled: ${canceled.length}. Still open: ${left.length}.`, "Only the program that placed them can cancel them."), whileOpen });
    else say(`${canceled.length} orders canceled.`);
    refresh();
  } catch (problem) {
    notify({ ...bad(problem.unknown ? "No answer to the cancel yet." : `Not canceled: ${causeWords(problem)}.`, "Your orders may still trade."), whileOpen });
  }
});
