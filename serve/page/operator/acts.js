// Every act that the page offers: its fields, and what it will do, in words. The exchange decides what is allowed.

import { shares } from "../state/numbers.js";
import { clock, dated, span } from "../state/times.js";
import { shortTestEnd } from "../views/parts.js";

/** Kinds of targets: [kind, title, its list in the state]. The kind is also the field of a deed that names the target. */
export const KINDS = [["market", "Market"], ["symbol", "Symbol", "symbols"], ["firm", "Firm", "firms"],
  ["account", "Account", "accounts"], ["user", "Session", "sessions"]];

/** "1 order", "1,204 orders" */
export const count = (number, thing) => `${shares(number)} ${thing}${number === 1 ? "" : "s"}`;

/** What the auction of a call would be now. */
export const indicative = ({ price, volume }) => (price == null ? "no match" : `${shares(volume)} at ${price}`);

/** "by OP-1 at 10:31:05: News pending": who has halted or held something. */
export const authorWords = ({ by, time, why }) => `by ${by} at ${dated(time)}${why && `: ${why}`}`;

/** Whether a symbol is under the price test for short sales. */
export const isTested = (symbol) => ["started", "continues"].includes(symbol.short_test);

// A field is {name, label}, with `options` ([value, text]) for a choice, or `empty` (what no entry means) if it is optional.
const choice = (name, label, ...options) => ({ name, label, options: options.map((o) => (Array.isArray(o) ? o : [o, o])) });
const optional = (empty, ...names) => names.map((name) => ({ name, label: name, empty }));
const MEMBER_LIMITS = ["order_quantity_max", "order_notional_max", "day_shares_max", "open_orders_max", "collar_percent"];
const MODES = ["none", "newest", "oldest", "both", "decrement"];
const FIRM = { name: "firm", label: "Firm" };
const TRANSFER = [{ name: "amount", label: "Cash, or shares" }, { name: "symbol", label: "Symbol of the shares", empty: "cash" },
  { name: "id", label: "Id of the transfer" }];
const moved = ({ amount, symbol }) => `${amount || "…"} ${symbol ? `shares of ${symbol}` : "in cash"}`;
const orders = (row) => (row?.open_orders == null ? "open orders" : count(row.open_orders, "open order"));

const inCall = (seen) => (seen.symbols ?? []).filter((row) => ["call", "pause"].includes(row.state) && !row.held && !row.has_timetable);

/** What follows the end of a halt of `it` on this venue, at this time of its day. */
function afterHalt(it, { auctions, status, now }) {
  const phase = status?.phase ?? "open";
  if (["pre_open", "closed"].includes(phase)) return `The halt of ${it} ends. Nothing trades before the market opens.`;
  if (phase !== "open") return `The halt of ${it} ends. Orders are collected for the ${phase.replace("_call", "")} auction.`;
  if (!auctions?.reopening_seconds) return `Trading resumes at once in ${it}.`;
  const ends = clock(now + auctions.reopening_seconds * 1000);
  return `A re-opening call of ${span(auctions.reopening_seconds)} begins in ${it}. Nothing trades until its auction, at ${ends} or later.`;
}

const refused = (why) => [`This will be refused: ${why}.`, ""];

function resumeMarket(it, _, __, seen) {
  if (!seen.halt && !seen.breaker) return refused("the market is not halted");
  return [afterHalt(it, seen), "This also ends a breaker's halt. Symbols that are halted themselves stay halted."];
}

function uncross(it, _, row) {
  if (row?.state === "halted") return refused(`${it} is halted. Resume it first`);
  if (row && !row.call) return refused(`${it} is not in a call`);
  return [`The auction of ${it} takes place at once.`, row ? `As of the last second: ${indicative(row.call)}.` : ""];
}

function resumeSymbol(it, _, row, seen) {
  if (row && !row.halted) return refused(`${it} is not halted itself`);
  if (seen.halt || seen.breaker) return [`Nothing trades in ${it} until the market is resumed too.`, "Open orders have kept their places."];
  if (row?.held) return [`The halt of ${it} ends. It stays held in its call, until Uncross.`, ""];
  if (row?.has_timetable) return [`The halt of ${it} ends. Orders are collected for its next auction.`, ""];
  const calls = seen.auctions?.reopening_seconds > 0;
  if (row?.call && !calls) return [`The halt of ${it} ends, and its call goes on.`, "Uncross ends the call."];
  return [afterHalt(it, seen), `Open orders have kept their places.${calls ? " Uncross ends the call earlier." : ""}`];
}

function newKey(it, { overlap }, _, seen) {
  const old = overlap === "true" ? `The login of ${it} goes on, and its old key works until the day ends.` : `The old key of ${it} stops working, and its login ends at once.`;
  if (!seen.two_people_keys) return [old, "The new key is shown here once."];
  return [old, `The new key needs a second operator, who gets it.${overlap === "true" ? "" : " Without that approval the session has no key that works."}`];
}

// `says(target, values, row, seen)` gives what happens, and the rest. `typed`: the target's name confirms it. `second`: it needs a
// second person where the venue asks for one. `meanwhile(values)`: what has happened already when it waits for that person.
// `deeds(seen)`: it is these acts, one after the other. `looks`: it changes nothing, and needs no reason. `ends(row, seen)`: if it can end
// something of the target now, {what, label, values}, with which the page offers it. `role`: see `formsFor`. `alone`: its deed has no target.
const halt = { label: "Halt", act: "halt", fields: [{ name: "code", label: "Reason code for the feed", empty: "none" }],
  says: (it) => [`Trading stops at once in ${it}.`, "New orders and changes are refused. Open orders stay, and can be canceled. Traders see the reason."] };
const resume = { label: "Resume", act: "resume", says: resumeSymbol,
  ends: (row) => row.halt && { what: `was halted ${authorWords(row.halt)}`, label: "Resume" } };
const cancel = { label: "Cancel orders", title: "Cancel the orders of", act: "cancel", typed: true,
  says: (it, _, row) => [`This cancels the ${orders(row)} of ${it}.`, "They cannot be brought back. New orders are still accepted."] };
const limits = (...names) => [
  { label: "Set limit", title: "Set a limit of", act: "limit", fields: [choice("limit", "Limit", ...names), { name: "value", label: "Value, or none" }],
    says: (it, { limit, value }) => (parseFloat(value) === 0 ? ["0 is refused.", "Enter none to remove the limit. To stop trading, use Halt, Block or Verify."]
      : [`${limit} of ${it} becomes ${value || "…"}.`, "It applies at once. Open orders stay."]) },
  { label: "Limits", title: "Show the limits of", act: "show", looks: true, role: "view",
    says: () => ["", "Asks the exchange for each limit and its present use, and for an account's cash and shares."] },
];
const restrict = { label: "Restrict", title: "Restrict a symbol for", act: "restrict",
  fields: [{ name: "symbol", label: "Symbol" }, choice("on", "It becomes", ["true", "restricted"], ["false", "allowed"])],
  says: (it, { symbol, on }) => [`Orders of ${it} in ${symbol || "…"} are ${on === "true" ? "refused" : "accepted again"}.`, "Open orders stay."] };
const add = (rest, ...fields) => ({ label: "Add", act: "add", adds: true, second: true, typed: true, fields,
  says: (it) => [`This adds ${it}, also for later days.`, rest] });

const ACTS = {
  market: [{ ...halt, typed: true },
    { ...resume, says: resumeMarket },
    { label: "Uncross", title: "End the calls in", act: "uncross", deeds: (seen) => inCall(seen).map((row) => ({ act: "uncross", symbol: row.name })),
      ends: (_, seen) => seen.status?.phase === "open" && inCall(seen).length > 0 && { what: `has ${count(inCall(seen).length, "symbol")} in a call`, label: "End the calls" },
      says: (_, __, ___, seen) => [`The auctions of ${count(inCall(seen).length, "symbol")} take place now, one after the other.`, "Symbols that are held, or have a timetable, stay in their calls."] },
    cancel,
    ...limits("matches_max"),
    { label: "Breaker", title: "Declare a breaker level for", act: "breaker", typed: true, fields: [choice("level", "Level", "1", "2", "3")],
      says: (_, { level }) => [`Trading stops at once in all symbols, ${level === "3" ? "for the rest of the day" : "for the configured time"}.`,
        "Resume ends the halt earlier. This level and lower ones cannot be reached again today."] },
    { label: "Close", act: "close", second: true, typed: true, says: () => ["Trading ends for today.", "The market cannot be opened again before the next day."] },
    { label: "Revoke", title: "Revoke an operator of", act: "revoke", role: "approve", alone: true, typed: true, fields: [{ name: "operator", label: "Whose rights" }],
      says: (_, v) => [`${v.operator || "…"} loses all rights at once, and for good.`, "That person's requests end. No act undoes this."] }],
  symbol: [halt, resume, cancel, ...limits("band_percent", "reference", "price_min", "price_max"),
    { label: "Call", title: "Begin a call in", act: "call",
      says: (it) => [`Orders in ${it} are collected and not matched.`, "The call lasts until Uncross, or until the closing auction. Post-only orders are canceled."] },
    { label: "Hold", title: "Hold the call in", act: "hold",
      says: (it) => [`Orders in ${it} are collected and not matched, until Uncross.`, "This also holds back its opening or closing auction, and lasts over night."] },
    { label: "Uncross", title: "End the call in", act: "uncross",
      ends: (row) => row.state !== "halted" && (row.held ? { what: `is held in a call${row.hold ? ` ${authorWords(row.hold)}` : ""}`, label: "End the hold" }
        : ["call", "pause"].includes(row.state) && !row.has_timetable && { what: "is in a call", label: "End the call" }),
      says: uncross },
    { label: "Bust", title: "Bust a match in", act: "bust", second: true, typed: true, fields: [{ name: "match", label: "Match number" }],
      says: (it, v) => [`Shares, cash and fees of match ${v.match || "…"} in ${it} go back.`,
        "Its orders do not come back. If open orders hold what an account must give back, all orders of that account are canceled."] },
    { label: "Bust a range", title: "Bust matches in", act: "bust", second: true, typed: true,
      fields: [{ name: "from", label: "From (10:31:05)" }, { name: "to", label: "To" }, ...optional("any price", "below", "above")],
      says: (it, v) => [`Shares, cash and fees of the matches in ${it} from ${v.from || "…"} to ${v.to || "…"} go back.`,
        "With a price, only matches beyond it. The request says how many there are. It stops at a match that cannot go back."] },
    { label: "Price", title: "Set the price of", act: "price", second: true, typed: true, fields: [{ name: "price", label: "Price" }],
      says: (it, v, row) => [`The price of record of ${it} becomes ${v.price || "…"}, until its next match.`,
        `${row?.last ? `It is ${row.last} now. ` : ""}Collars, the moving band, the index, the close and the next reference take it. The day's band stays.`] },
    { label: "Short test", title: "Set the price test for short sales in", act: "short_test", fields: [choice("on", "The test", ["true", "starts"], ["false", "ends"])],
      ends: (row) => isTested(row) && { what: `is under the price test for short sales, ${shortTestEnd(row.short_test)}`, label: "End the test", values: { on: "false" } },
      says: (it, { on }) => (on === "true"
        ? [`Short sales in ${it} must be shown limit orders above the best bid, through the next trading day.`, "Open short sales that are not shown limit orders are canceled. Exempt orders stay."]
        : [`Short sales in ${it} may trade at any price again.`, "Orders that the test has canceled do not come back."]) },
    { label: "Split", act: "split", second: true, typed: true, fields: [{ name: "new", label: "New shares" }, { name: "old", label: "For old shares" }],
      says: (it, v) => [`On the next day, holders of ${it} have ${v.new || "…"} shares for every ${v.old || "…"}.`, "Holdings and the reference price change. It replaces an earlier split of today."] },
    { label: "Dividend", title: "Pay a dividend on", act: "dividend", role: "cash", second: true, typed: true, fields: [{ name: "per_share", label: "Cash for each share" }],
      says: (it, v) => [`Who holds ${it} at the close gets ${v.per_share || "…"} for each share on the next day.`, "It replaces an earlier dividend of today."] },
    { label: "Rename", act: "rename", second: true, typed: true, fields: [{ name: "to", label: "New symbol" }],
      says: (it, v) => [`From the next day on, ${it} is called ${v.to || "…"}.`, "Holdings, price and limits follow it. Orders that last several days end."] },
    { label: "Delist", act: "delist", second: true, typed: true, fields: [{ name: "per_share", label: "Cash for each share, or 0" }],
      says: (it, v) => [`From the next day on, ${it} does not exist, and nobody has shares of it.`, `Who holds it at the close gets ${v.per_share || "…"} for each share.`] },
    add("If the venue has auctions, it is held in a call until Uncross. Nobody has shares of it until they are deposited.",
      ...optional("default", "tick", "lot", "price_min", "price_max", "protection"), ...optional("none", "reference", "band_percent"))],
  firm: [
    { label: "Block", act: "block", typed: true, fields: [choice("cancel", "Open orders", ["true", "Cancel all"], ["false", "Keep"])],
      says: (it, v, row) => [`All sessions of ${it} are disconnected at once${row ? ` (${row.logged_in} logged in)` : ""}, and cannot log in again.`,
        `This ${v.cancel === "true" ? "cancels" : "keeps"} its ${orders(row)}. Other firms continue to trade.`] },
    { label: "Unblock", act: "unblock", says: (it) => [`The sessions of ${it} can log in again.`, "This also ends a block by its own risk officer."] },
    cancel, ...limits(...MEMBER_LIMITS), restrict,
    { label: "Self-match", title: "Set self-match prevention of", act: "self_match", fields: [choice("mode", "Mode", ...MODES)],
      says: (it, { mode }) => [`New orders of ${it} that name no mode get "${mode}".`, "Open orders keep theirs."] },
    add("It needs an account and a session to trade.", ...optional("none", ...MEMBER_LIMITS), choice("self_match", "self_match", ["", "as the venue"], ...MODES))],
  account: [
    { label: "Deposit", title: "Deposit to", act: "deposit", role: "cash", second: true, typed: true, fields: TRANSFER,
      says: (it, v) => [`This adds ${moved(v)} to ${it}.`, "A second transfer with this id changes nothing."] },
    { label: "Withdraw", title: "Withdraw from", act: "withdraw", role: "cash", second: true, typed: true, fields: TRANSFER,
      says: (it, v) => [`This takes ${moved(v)} from ${it}.`, "What open orders hold cannot be taken. A second transfer with this id changes nothing."] },
    { label: "Verify", act: "verify", fields: [choice("verified", "It becomes", ["true", "verified"], ["false", "not verified"])],
      says: (it, v) => [`Orders of ${it} are ${v.verified === "true" ? "accepted" : "refused"} from now on.`, "The record has your name and the time."] },
    cancel, ...limits(...MEMBER_LIMITS), restrict,
    add("It has no cash and no shares.", FIRM, choice("verified", "It is", ["true", "verified"], ["false", "not verified"]), ...optional("none", ...MEMBER_LIMITS))],
  user: [
    { label: "New key", title: "Replace the key of", act: "new_key", typed: true,
      fields: [choice("overlap", "The old one", ["false", "ends at once"], ["true", "works until the day ends"])],
      says: newKey, meanwhile: ({ overlap }) => overlap !== "true" && "The old key has stopped working. The session has none" },
    { label: "Disconnect", act: "disconnect", says: (it) => [`The login of ${it} ends at once.`, "It may log in again."] },
    cancel, ...limits("rate", "burst"),
    add("A broker's key is shown once, to the operator whose act or approval adds the session.", FIRM, { name: "account", label: "Default account" },
      choice("services", "It is for", ["false", "a broker with a key"], ["true", "the services (FIX, SoupBinTCP)"]),
      { name: "allow", label: "Networks that may log in" }, ...optional("default", "rate", "burst"))],
};

/** The acts on this kind of target for which `me` has the role. */
export const formsFor = (kind, me) =>
  ACTS[kind].filter((form) => me.may.includes(form.role ?? (["market", "symbol"].includes(kind) ? "market" : "members")));

/** The second person's answer to a request, as an act whose target is the request's number. */
export function decision(request, approves) {
  const asked = `${request.by} asked${request.why ? `: ${request.why}` : "."}`;
  const { kind, user, overlaps } = request.terms ?? {};
  const [approved, declined] = kind === "key" ? ["You get the new key, once. ", overlaps ? `${user} keeps its old key. ` : `${user} stays without a key that works. `] : ["", ""];
  return approves
    ? { label: "Approve", act: "approve", request, typed: true, says: () => [`This takes effect at once: ${request.deed}.`, approved + asked] }
    : { label: "Decline", act: "decline", request, says: () => [`This does not happen: ${request.deed}.`, declined + asked] };
}
