// What the page says of a request: the ticket's result, and the notice of a cancel that has failed.
//
// Each is {kind: "good" | "bad" | "unknown", title, text, fix}. One about an order also has `follows`: {id, words(order)}. It is
// said anew whenever that order changes, and passes on to the order that replaces it.

import { get, say, set, setTicket } from "../state/store.js";

const waiters = new Set();

const speak = ({ kind, title, text }) => say([title, text].filter(Boolean).join(" "), kind === "good" ? "polite" : "assertive");

/** A message that stays true of `order`. `words(order)` gives the message of each of its states, or null if there is nothing to say. */
export function about(order, words) {
  const message = words(order);
  return message && { ...message, follows: { id: order.id, words } };
}

/** Shows the ticket's result. `parts`: what else changes in the ticket. */
export function report(result, parts = {}) {
  setTicket({ ...parts, result });
  speak(result);
}

/** Shows a notice, or removes it. */
export function notify(notice) {
  set({ notice });
  if (notice) speak(notice);
}

/** The ids of the orders that messages are about. */
export const followed = () => [get().ticket.result, get().notice].map((message) => message?.follows?.id).filter(Boolean);

/** Calls `listener` with each order that changes, until the returned function is called. */
export function onOrder(listener) {
  waiters.add(listener);
  return () => waiters.delete(listener);
}

/** Takes the newest state of an order. */
export function follow(order) {
  for (const [message, show] of [[get().ticket.result, report], [get().notice, notify]]) {
    const { id, words } = message?.follows ?? {};
    if (!id || (id !== order.id && (id !== order.replaces || order.status === "rejected"))) continue;
    const next = about(order, words);
    if (next?.title !== message.title || next.text !== message.text || id !== order.id) show(next);
  }
  for (const listener of [...waiters]) listener(order);
}
