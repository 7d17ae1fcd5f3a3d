// Judges the ticket against what the page knows: what is wrong, what it costs, what will happen. Pure functions; the
// exchange decides, this only saves a refused order.

import { walk } from "../market/book.js";
import { decimal, money, shares, step, tickAt, typedPrice, typedShares, units, value } from "../state/numbers.js";
import { hour, span } from "../state/times.js";
import { feeOfShare, forceOf, kindWords, shownShares, stopOf, wrongKind } from "./kinds.js";
import { barredWords, elsewhere, haltWords, levelWords, opening } from "./words.js";

const SHARES_MAX = 999_999; // the exchange's largest order
const NO_CEILING = 199_000_0000; // a highest price above this is the exchange's own, not the symbol's
const UNPRICED_LIMIT = 2_000_0000; // of a market buy for an auction in such a symbol, while it has no price
/** What the firm's self-match prevention does to an order that meets an own one. */
const PREVENTIONS = {
  newest: "cancels the rest of this order",
  oldest: "cancels that order, and this one goes on",
  both: "cancels both orders",
  decrement: "takes the same shares from both orders",
};
const strong = (text) => ({ strong: true, text });

/** Why nothing can be sent now: {button, title, text}, or null. */
export function closedBecause(state) {
  const { link, status, session, symbol } = state;
  const stay = "Your entries stay here.";
  const desk = state.hours?.desk ? ` To cancel at once, call the exchange's desk: ${state.hours.desk}.` : "";
  const no = (button, text) => ({ button, title: "Orders cannot be sent now.", text: `${stay}${text}` });
  if (link.state !== "live") return no("Waiting for the connection", desk);
  if (status?.exchange === "ended") return no("Market closed", " The trading day has ended.");
  if (status?.exchange !== "running") return no("Exchange not running", " Nothing is sent until you press the button again.");
  const away = elsewhere(status.cluster);
  if (away) return no(status.cluster.level === "no-leader" ? "No leader" : "Not on this host", ` ${away.text}`);
  if (session && session.role !== "trade") return { button: "This key cannot trade", title: "This key can only read.", text: "" };
  const barred = barredWords(state.entry);
  if (barred) return { button: "This account cannot trade", ...barred };
  const reason = haltWords(status.halt ?? state.statistics.get(symbol)?.halt);
  if (status.market === "halted") return no("Market halted", reason || " When trading resumes, nothing is sent until you press the button.");
  if (status.market === "cancels only") return no("Cancels only", " You can cancel open orders.");
  if (status.market === "closed" && !state.statistics.get(symbol)?.call) return no("Market closed", opening(state) && ` It opens at ${opening(state)}.`);
  if (state.statistics.get(symbol)?.state === "halted") {
    return no(`${symbol} is halted`, reason || " You can cancel orders, not place or change them.");
  }
  const { auctionsOnly, call } = state.statistics.get(symbol) ?? {};
  if (auctionsOnly && !call) return no("No more auctions today", ` ${symbol} trades only in auctions. You can cancel open orders.`);
  return null;
}

/** Everything that the ticket shows, for a symbol whose specification and book are known. */
export function judge(state) {
  const { ticket, symbol } = state;
  const spec = state.symbols.get(symbol);
  const buying = ticket.side === "buy";
  const market = ticket.type === "market";
  const old = ticket.changing;
  const facts = resources(state, buying, old);
  const opposite = (buying ? state.book?.asks : state.book?.bids) ?? [];
  const best = opposite[0]?.price ?? null;
  const count = typedShares(ticket.shares);
  const figures = state.statistics.get(symbol);
  const call = figures?.call;
  const limit = market ? marketLimit(ticket, figures, spec, state.delay ? null : best) : typedPrice(ticket.price);
  const priceWrong = market ? "" : wrongPrice(ticket.price, limit, spec);
  const net = limit == null ? null : Math.max(limit + (buying ? 1 : -1) * feeOfShare(state.fees, limit), 0);
  const cost = limit != null && count > 0 ? value(net, count) : null;
  const judged = {
    ...facts, spec, count, limit, best, cost, call, max: most(facts, limit, net, buying, spec),
    wrong: { shares: wrongShares(ticket.shares, count, spec, buying, cost, facts), price: priceWrong, kind: wrongStop(ticket, spec) || wrongKind(ticket, count, spec, figures) },
    complete: count > 0 && (market || limit != null) && !(old && same(old, count, limit)),
  };
  judged.warning = judged.wrong.shares || priceWrong ? "" : warning(state, judged, buying);
  judged.ready = judged.complete && !judged.wrong.shares && !priceWrong && !judged.wrong.kind;
  judged.sentence = judged.ready && state.book ? sentence(state, judged, opposite, buying) : [];
  if (judged.wrong.kind) judged.sentence.push(strong(judged.wrong.kind));
  if (state.delay) judged.sentence.unshift({ mark: true, text: `These prices are delayed ${span(state.delay)}.` });
  return judged;
}

const same = (old, count, limit) => old.open === count && units(old.price) === limit;

/** Cash or shares that the order can use, and what the limits leave. An order that is changed frees what it holds. */
function resources(state, buying, old) {
  const { limits, balances, positions, symbol } = state;
  const held = old?.open ?? 0;
  const cash = money(balances?.available);
  const position = positions.get(symbol);
  const owned = balances ? (position?.available ?? 0) + held : null;
  const used = limits?.symbols?.find((entry) => entry.symbol === symbol)?.used ?? 0;
  const left = limits?.day_shares ? Math.max(limits.day_shares - used + held, 0) : null;
  const freed = old && buying ? value(units(old.price) + feeOfShare(state.fees, units(old.price)), held) : 0n;
  return { limits, left, available: buying ? (cash == null ? null : cash + freed) : owned };
}

/** Market orders trade up to this price: the best or the stop price moved by the symbol's protection; for an auction see `auctionLimit`. */
function marketLimit(ticket, figures, spec, best) {
  const buying = ticket.side === "buy";
  if (forceOf(ticket, figures?.call).startsWith("on_")) return auctionLimit(spec, figures?.price, buying);
  const from = ticket.more?.kind === "stop" ? stopOf(ticket) : best;
  if (from == null || spec.protection == null) return null;
  return protectionPrice(spec, from, buying);
}

/** The price that lies the symbol's protection beyond `from`. A percentage is rounded away from it to a price step. */
function protectionPrice(spec, from, buying) {
  let distance = spec.protection;
  if (spec.protectionPercent != null) {
    const tick = tickAt(spec.ticks, from);
    distance = Math.min(distance, tick * Math.max(Math.ceil(from * spec.protectionPercent / 100 / tick), 5));
  }
  return Math.max(from + (buying ? distance : -distance), 0);
}

/** The limit of a market order for an auction: the band's end. Without a band, a fifth or the protection beyond the last price. */
function auctionLimit(spec, last, buying) {
  if (!spec.lacksBand) return buying ? spec.priceMax : spec.priceMin;
  if (last == null) return buying ? (spec.priceMax > NO_CEILING ? UNPRICED_LIMIT : spec.priceMax) : spec.priceMin;
  const fifth = Math.floor(last / 5);
  const reach = protectionPrice(spec, last, buying);
  return buying ? Math.min(Math.max(last + fifth, reach), spec.priceMax) : Math.max(Math.min(last - fifth, reach), spec.priceMin);
}

function wrongShares(text, count, spec, buying, cost, { available }) {
  if (!text.trim()) return "";
  if (count == null) return text.includes(",") ? "Whole shares only: a comma separates thousands." : "Whole shares only.";
  if (count === 0) return "Enter the number of shares.";
  if (count > SHARES_MAX) return `At most ${shares(SHARES_MAX)} shares an order.`;
  const sellsRest = !buying && available != null && count % spec.lot === available % spec.lot;
  if (count % spec.lot && !sellsRest) return `Multiples of ${shares(spec.lot)} only.`;
  if (available == null) return "";
  if (!buying && count > available) return `You can sell ${shares(available)} at most.`;
  if (buying && cost > available) return `Costs ${decimal(cost)}; ${decimal(available)} are available.`;
  return "";
}

/** Why what somebody typed is no price of the symbol, or "". */
function wrongStep(text, spec) {
  if (!text.trim()) return "";
  const price = typedPrice(text);
  if (price == null) return text.includes(",") ? "Use a point for decimals, no comma." : "Enter a price.";
  const tick = tickAt(spec.ticks, price);
  return price % tick ? `Prices move in steps of ${decimal(tick)}.` : "";
}

function wrongStop({ more }, spec) {
  const wrong = more?.kind === "stop" && wrongStep(more.amount, spec);
  return wrong ? `Stop price: ${wrong[0].toLowerCase()}${wrong.slice(1)}` : "";
}

function wrongPrice(text, limit, spec) {
  const wrong = wrongStep(text, spec);
  if (wrong || limit == null) return wrong;
  if ((spec.priceMin != null && limit < spec.priceMin) || (spec.priceMax != null && limit > spec.priceMax)) {
    return `Outside the price band, ${decimal(spec.priceMin, spec.places)} to ${decimal(spec.priceMax, spec.places)}.`;
  }
  return "";
}

/** The first price at which the ticket's order would reach one of the person's own; null if there is none. */
function ownPrice({ ticket, orders, symbol }, { limit, call }, buying) {
  if (limit == null || ticket.more?.kind === "stop" || forceOf(ticket, call).startsWith("on_")) return null;
  const isOpposite = (order) => order.symbol === symbol && order.open && order.side !== ticket.side && (order.hidden || shownShares(order));
  const prices = [...orders.values()].filter(isOpposite).map((order) => units(order.price));
  const reached = prices.filter((price) => (buying ? price <= limit : price >= limit));
  return reached.length ? (buying ? Math.min : Math.max)(...reached) : null;
}

/** What may surprise but does not close the button. */
function warning(state, judged, buying) {
  const { count, limit, limits, left, call } = judged;
  const own = ownPrice(state, judged, buying);
  if (own != null) return `${PREVENTIONS[limits?.self_match] ? "Reaches" : "Would trade with"} your own order at ${decimal(own)}.`;
  if (limits?.order_shares && count > limits.order_shares) return `Your limit is ${shares(limits.order_shares)} shares an order.`;
  const most = money(limits?.order_value);
  if (most && limit != null && count > 0 && value(limit, count) > most) return `Your limit is ${decimal(most)} an order.`;
  if (left != null && count > left) return `${shares(left)} shares are left of today's limit.`;
  if (state.ticket.more?.kind === "short" && !buying && state.statistics.get(state.symbol)?.shortTest) {
    return `Price test: above the ${call ? "last price" : "best bid"} only.`;
  }
  return "";
}

/** The largest order that cash, shares and limits allow, or null if that is unknown. `net`: the limit with the fee. */
function most({ available, limits, left }, limit, net, buying, spec) {
  if (available == null || (buying && !limit)) return null;
  const sums = [SHARES_MAX, buying ? Number(available / BigInt(net)) : available];
  if (limits?.order_shares) sums.push(limits.order_shares);
  if (limits?.order_value && limit) sums.push(Number(money(limits.order_value) / BigInt(limit)));
  if (left != null) sums.push(left);
  const count = Math.max(Math.min(...sums), 0);
  return !buying && count === available ? count : count - (count % spec.lot);
}

/** What will happen, as parts of text. It says only what the visible levels of the book prove. */
function sentence(state, judged, opposite, buying) {
  const { count, limit, spec, call, limits } = judged;
  const { hours } = state;
  const ticket = state.ticket.more ? { ...state.ticket, force: "day" } : state.ticket;
  const show = (price) => decimal(price, spec.places);
  if (ticket.changing) {
    const keeps = limit === units(ticket.changing.price) && count < ticket.changing.open;
    if (keeps) return [strong("Keeps its place in the queue.")];
  }
  const own = call || !PREVENTIONS[limits?.self_match] ? null : ownPrice(state, judged, buying);
  const ahead = opposite.filter(({ price }) => (buying ? price < own : price > own)).reduce((sum, level) => sum + level.shares, 0);
  if (own != null && (state.delay || count > ahead)) {
    return [strong(`Can meet your own order at ${show(own)}.`), { text: ` The two do not trade: self-match prevention ${PREVENTIONS[limits.self_match]}.` }];
  }
  const special = kindWords(ticket, call, spec);
  if (special) return [strong(special[0]), { text: special[1] }];
  const until = hours?.closes && (ticket.changing?.time_in_force ?? "day") === "day" ? ` until ${hour(hours.closes)}` : "";
  const otherwise = {
    day: `What does not trade waits in the book${until}.`,
    ioc: "What does not trade is canceled.",
    fok: "If not all shares can trade, the whole order is canceled.",
  }[ticket.type === "market" ? "ioc" : ticket.force];
  if (state.delay) {
    const bound = limit == null ? "at prices that you do not see" : `at ${show(limit)} or better`;
    return [strong("The order may trade at once"), { text: ` ${bound}. ${otherwise}` }];
  }
  if (ticket.type === "market") {
    if (!opposite.length) return [strong("Nobody is there to trade with."), { text: " The order would be canceled." }];
    const bound = limit == null ? "at the best prices" : `at ${show(limit)} or better`;
    return [strong("Trades at once"), { text: ` ${bound}. ${otherwise}` }];
  }
  const found = walk(opposite, buying, limit, count);
  const range = found.first === found.last ? show(found.first) : `${show(found.first)} to ${show(found.last)}`;
  const rest = count - found.shares;
  const start = { text: "As the book stands, " };
  if (!rest) {
    const never = buying ? "you never pay more than" : "they never sell below";
    return [start, strong(`all ${shares(count)} shares trade at once`), { text: ` at ${range}. If the price moves, ${never} ${show(limit)}.` }];
  }
  // Behind the last visible level there may be more, unless the limit ends there.
  if (opposite.length >= state.depth && (buying ? limit > opposite.at(-1).price : limit < opposite.at(-1).price)) {
    const seen = ticket.force === "fok" ? "are there" : "trade at once";
    const unseen = `You see ${levelWords(state.depth)} only: the other ${shares(rest)} may trade too.`;
    return [start, strong(`at least ${shares(found.shares)} shares ${seen}`), { text: ` at ${range}. ${unseen} ${otherwise}` }];
  }
  if (ticket.force === "fok") {
    return [start, strong("the whole order is canceled"), { text: `: ${shares(found.shares)} shares are there at ${show(limit)} or better.` }];
  }
  const waits = ticket.force === "day" ? `in the book at ${show(limit)}${until}.` : "";
  if (!found.shares) {
    if (!waits) return [start, strong("nothing trades"), { text: " and the order is canceled." }];
    if (ticket.changing) return [strong(`Goes to the end of the queue at ${show(limit)}.`)];
    return [start, strong(`all ${shares(count)} shares wait`), { text: ` ${waits}` }];
  }
  const others = waits ? `wait ${waits}` : "are canceled.";
  return [start, strong(`${shares(found.shares)} shares trade at once`), { text: ` at ${range}. The other ${shares(rest)} ${others}` }];
}

/** The text of the ticket's button: the order in words. */
export function buttonWords(ticket, symbol, { count, limit, spec }) {
  const stop = stopOf(ticket) ? `, stop ${decimal(stopOf(ticket), spec.places)}` : "";
  const price = (ticket.type === "market" ? " at market" : limit == null ? "" : ` at ${decimal(limit, spec.places)}`) + stop;
  const what = ticket.changing ? "Change to" : ticket.side === "buy" ? "Buy" : "Sell";
  return `${what}${count ? ` ${shares(count)}` : ""}${ticket.changing ? "" : ` ${symbol}`}${price}`;
}

/** The price field moved by ticks; an empty one begins at the best price. */
export function movedPrice(judged, text, count) {
  const now = typedPrice(text);
  const price = now == null ? judged.best : step(judged.spec.ticks, now, count);
  return price == null ? "" : decimal(price, judged.spec.places);
}

/** The shares field moved by lots. */
export function movedShares(judged, text, count) {
  return shares(Math.max((typedShares(text) ?? 0) + count * judged.spec.lot, 0));
}
