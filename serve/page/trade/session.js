// The login and what follows from it: own orders, executions, positions, balances, limits, automatic cancel.

import { addChannel, arrived, loadViewer, logIn, onRefused, reload, removeChannel } from "../market/feed.js";
import { Problem, read, request } from "../net/rest.js";
import { dropKey, useKey } from "../net/sign.js";
import { shares, typedShares } from "../state/numbers.js";
import { setting } from "../state/settings.js";
import { get, say, set, setTicket } from "../state/store.js";
import { serverNow, sortable } from "../state/times.js";
import { addRows, loadOlder, restart } from "./lists.js";
import { about, follow, followed, report } from "./outcome.js";
import { canceledWords, executionWords, outcomeMessage, takenWords } from "./words.js";

const KEPT = "rialto-key"; // in sessionStorage, only if the person asked for it
const ANSWERS_MAX = 50;
const REFRESH_MS = 5000;
const CHECK_MS = 1000; // before a refused login is tried again
const RESUME_MS = 3000; // before a kept login that got no answer is tried again
const ENDED_KEPT = 2000;

const ended = new Map(); // id -> order, oldest first: an answer that comes late must not open it again

/** Logs in; `keep` until the tab is closed. */
export async function login(id, secret, keep) {
  set({ loginError: "" });
  try {
    await useKey(id.trim(), secret.trim());
    const session = await read("/v1/account");
    const seesOther = await loadViewer();
    set({ session, answers: [], orders: new Map(), screen: "trade" });
    if (keep) sessionStorage.setItem(KEPT, JSON.stringify({ id: id.trim(), secret: secret.trim() }));
    else sessionStorage.removeItem(KEPT);
    await subscribe();
    if (seesOther) reload();
  } catch (problem) {
    dropKey();
    const isPassing = problem instanceof Problem && problem.status !== 401 && problem.status !== 403;
    if (!isPassing) sessionStorage.removeItem(KEPT);
    const text = problem.status === 401 ? "The exchange does not know this key, or the secret is wrong." : problem.message;
    set({ loginError: text, session: null });
    say(text, "assertive");
  }
}

/** Logs the open connection in, and follows the account on it. */
async function subscribe() {
  await logIn();
  addChannel("orders", onOrders);
  addChannel("executions", onExecutions);
}

let checking = false;

/** A new connection refused the login: the key was taken back, or this machine woke up with a wrong clock. */
onRefused(async () => {
  if (checking || !get().session) return;
  checking = true;
  await new Promise((resolve) => setTimeout(resolve, CHECK_MS)); // by now an answer has corrected the clock
  const unknown = await read("/v1/account").then(() => false, (problem) => problem.code === "bad_signature");
  checking = false;
  if (!get().session) return;
  if (!unknown) return subscribe();
  sessionStorage.removeItem(KEPT);
  forget();
  const loginError = "The exchange does not know this key any more. Open orders can still trade.";
  set({ loginError });
  say(loginError, "assertive");
});

/** Logs in with what sessionStorage has kept, as soon as the server answers. */
export async function resume() {
  const kept = sessionStorage.getItem(KEPT);
  if (!kept || get().session) return;
  const { id, secret } = JSON.parse(kept);
  await login(id, secret, true);
  setTimeout(resume, RESUME_MS);
}

/** Forgets the key. Open orders stay; an automatic cancel of this page is taken back. */
export async function logout() {
  sessionStorage.removeItem(KEPT);
  if (get().cancelAt) await request("POST", "/v1/cancel-after", { seconds: 0 }).catch(() => {});
  forget();
  location.reload(); // the stream's connection is still logged in: a new page has a new one
}

/** Takes the key and what belongs to its account from the page. */
function forget() {
  removeChannel("orders");
  removeChannel("executions");
  arrived("account"); // nobody waits for it now
  dropKey();
  restart("executions");
  restart("done");
  ended.clear();
  set({ session: null, orders: new Map(), positions: new Map(), balances: null, limits: null, fees: null, entry: null,
        answers: [], cancelAt: null, panel: null, acts: new Map(), notice: null });
  setTicket({ shares: "", more: null, changing: null });
}

/** Adds an answer of the exchange; one with the same id is replaced. */
export function answer(id, at, text) {
  const others = get().answers.filter((entry) => entry.id !== id);
  const newest = (a, b) => (a.order < b.order ? 1 : a.order > b.order ? -1 : 0);
  const answers = [{ id, at, text, order: sortable(at) }, ...others].sort(newest);
  set({ answers: answers.slice(0, ANSWERS_MAX) });
}

/** The open orders, and those that have ended lately. */
export const known = () => [...get().orders.values(), ...ended.values()];

/** The newest state of `order` that the page has. */
export const newest = (order) => get().orders.get(order.id) ?? ended.get(order.id) ?? order;

const isOlder = (order, other) => sortable(other.changed) > sortable(order.changed) || (!other.open && order.open) || other.busted > order.busted;

/** Takes the state of orders, from the stream or from an answer. An older state never replaces a newer one. */
export function takeOrders(list) {
  const orders = new Map(get().orders);
  const taken = [];
  for (const order of list) {
    const before = orders.get(order.id) ?? ended.get(order.id);
    if (before && isOlder(order, before)) continue;
    taken.push(order);
    orders.set(order.id, order);
    if (!order.open) ended.set(order.id, order);
    if (ended.size > ENDED_KEPT) ended.delete(ended.keys().next().value);
    if (!before && order.status === "open") answer(`${order.id} new`, order.created, takenWords(order));
    if (before?.open && order.status === "canceled") answer(`${order.id} end`, order.changed, canceledWords(order, before.open));
  }
  for (const [id, order] of orders) if (!order.open && !get().acts.has(id)) orders.delete(id);
  set({ orders });
  addRows("done", taken.filter((order) => !order.open));
  for (const order of taken) {
    followChange(order);
    follow(order);
  }
}

/** The ticket of a change has its order as it is now. The shares follow it until somebody enters others. */
function followChange(order) {
  const { changing, sending, shares: entered } = get().ticket;
  if (changing?.id !== order.id || sending) return;
  if (!order.open) return report(about(order, outcomeMessage), { changing: null, shares: "" });
  setTicket({ changing: order, shares: typedShares(entered) === changing.open ? shares(order.open) : entered });
}

/** Reads the orders that the page speaks of, after a change that the stream of orders does not bring. */
function reread() {
  for (const id of [...followed(), get().ticket.changing?.id].filter(Boolean)) {
    read(`/v1/orders/${id}`).then((order) => takeOrders([order]), (problem) => problem.unknown && setTimeout(reread, REFRESH_MS));
  }
}

function onOrders(message) {
  if (message.type === "snapshot") {
    const open = new Set(message.orders.map((order) => order.id));
    set({ orders: new Map([...get().orders].filter(([id]) => open.has(id))) });
    restart("done"); // the stream does not tell what ended without a connection
    reread();
    remindCancel();
  }
  takeOrders(message.orders);
  refresh();
  arrived("orders");
}

function onExecutions(message) {
  const first = message.type === "snapshot";
  if (first) restart("executions"); // it has only the newest ones
  const added = addRows("executions", message.executions);
  const busted = first ? [] : message.executions.filter((entry) => entry.busted);
  const texts = answerExecutions(added);
  if (first) loadOlder("executions").then(() => answerExecutions(added));
  else texts.forEach((text) => say(text));
  for (const entry of busted) {
    const text = `Busted: ${executionWords(entry, entry.shares)}`;
    answer(`${entry.id} busted`, new Date(serverNow()).toISOString(), text);
    say(`${text}. Shares, cash and fee have gone back.`, "assertive");
  }
  if (busted.length) {
    restart("done");
    reread();
  }
  if (added.length || busted.length) refresh();
  arrived("executions");
}

/** Executions of one order at one price are one answer, with their sum. Returns the texts. */
function answerExecutions(added) {
  const id = (entry) => `${entry.order_id} ${entry.price}`;
  const groups = new Map(added.map((entry) => [id(entry), []]));
  const { executions: { rows, next, past }, orders, done } = get();
  // Pages that are not loaded may have more of an order, unless it is younger than they are.
  const atLeast = (orderId) => {
    const order = orders.get(orderId) ?? done.rows.find((row) => row.id === orderId);
    return Boolean(next) && !past && !(order && sortable(order.created) > rows.at(-1).order);
  };
  for (const entry of rows) if (!entry.busted) groups.get(id(entry))?.push(entry);
  return [...groups.values()].filter((all) => all.length).map((all) => {
    const text = executionWords(all[0], all.reduce((total, entry) => total + entry.shares, 0), atLeast(all[0].order_id));
    answer(id(all[0]), all[0].time, text);
    return text;
  });
}

// Deposits, withdrawals and new limits come with no order and no execution.
setInterval(() => get().link.state === "live" && !document.hidden && refresh(), REFRESH_MS);

let asking = false;
let again = false;

/** Reads balances, positions, limits, fees and whether the account may trade; calls during a request become one more. */
export async function refresh() {
  again = true;
  if (asking) return;
  asking = true;
  while (again && get().session) {
    again = false;
    try {
      const [balances, { positions }, limits, fees, entry] = await Promise.all(
        ["/v1/balances", "/v1/positions", "/v1/limits", "/v1/fees", "/v1/order-entry"].map((target) => read(target)),
      );
      set({ balances, positions: new Map(positions.map((row) => [row.symbol, row])), limits, fees, entry });
      arrived("account");
    } catch {
      again = true; // the ticket would go on with old balances
    }
    await new Promise((resolve) => setTimeout(resolve, 500)); // at most twice a second: the server counts requests
  }
  asking = false;
}

let reminder;

/** Moves the automatic cancel on, three times within its time, and at once after a new connection. */
export async function remindCancel() {
  clearTimeout(reminder);
  const seconds = setting("cancelAfter");
  const { session, cancelAt } = get();
  if (session?.role !== "trade" || (!seconds && !cancelAt)) return;
  try {
    const { at } = await request("POST", "/v1/cancel-after", { seconds });
    set({ cancelAt: at });
  } catch {
    // The next one tries again; the time that stands is shown when the connection is lost.
  }
  if (seconds) reminder = setTimeout(remindCancel, (seconds * 1000) / 3);
}
