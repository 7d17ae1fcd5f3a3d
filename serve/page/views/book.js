// Order book above the last trades. The middle line never moves: each side has a fixed number of places.

import { upTo } from "../market/book.js";
import { decimal, rounded, shares } from "../state/numbers.js";
import { set } from "../state/store.js";
import { tenths } from "../state/times.js";
import { ownLevels } from "../trade/own.js";
import { takePrice } from "../trade/send.js";
import { levelWords } from "../trade/words.js";
import { html, useEffect, useRef, useState } from "../vendor/htm-preact.js";
import { Delay, memo, moveFocus, Price } from "./parts.js";

const LEVELS = 13; // a side, in a column of 820 px
const COLUMN = 820;
// As in css/phone.css.
const PHONE = matchMedia("(max-width: 699px), (max-height: 499px)");
const SIDEWAYS = matchMedia("(min-width: 560px) and (max-height: 499px)");
const PHONE_PX = { frame: 142, sidewaysFrame: 102, ticket: 356, bestLevels: 121, level: 56 };
const LOW = 680; // below this height the trades are at their shortest and the book loses levels
const TAKERS = { buy: ["Buy", "up"], sell: ["Sell", "down"], auction: ["Auction"] }; // word and class

/** Levels a side that fit into a column of this height. */
function levelsIn(height, hasTicket) {
  if (PHONE.matches) {
    const taken = SIDEWAYS.matches ? PHONE_PX.sidewaysFrame : PHONE_PX.frame + (hasTicket ? PHONE_PX.ticket : 0);
    return Math.min(Math.max(Math.floor((innerHeight - taken - PHONE_PX.bestLevels) / PHONE_PX.level), 0) + 1, 5);
  }
  if (height >= COLUMN) return LEVELS + Math.floor((height - COLUMN) / 80);
  return Math.max(LEVELS - Math.max(Math.ceil((LOW - height) / 40), 0), 3);
}

function Row({ level, index, sellers, spec, most, mine, onPoint }) {
  const taken = useRef(null); // the price that stood here when the button went down
  if (!level) return html`<li class="level empty"></li>`;
  const price = decimal(level.price, spec.places);
  const own = mine.get(level.price);
  const ownShares = own && shares(Math.min(own.open, level.shares));
  const ownWords = own?.atMost ? `up to ${ownShares}` : ownShares;
  const label = `${sellers ? "Seller" : "Buyer"}, ${price}, ${shares(level.shares)} shares${own ? `, ${ownWords} are mine` : ""}`;
  const take = () => {
    takePrice(taken.current ?? level.price, sellers);
    taken.current = null;
  };
  return html`<li class="level ${index ? "" : "best"}">
    <button type="button" data-stop tabindex=${index === 0 && sellers ? 0 : -1} aria-label=${label}
      onPointerDown=${() => (taken.current = level.price)} onClick=${take}
      onPointerEnter=${() => onPoint({ sellers, index })} onFocus=${() => onPoint({ sellers, index })} onBlur=${() => onPoint(null)}>
      <${Price} text=${price} /><span class="shares">${shares(level.shares)}</span>
      <span class="depth"><span style=${{ width: `${(level.shares / most) * 100}%` }}></span></span>
    </button>
    ${own && html`<button type="button" class="mine" tabindex="-1" aria-label="My order at ${price}: ${ownWords} shares"
      onClick=${() => set({ tab: "orders", chosen: { side: sellers ? "sell" : "buy", price: level.price }, screen: "orders" })}>${own.atMost && "≤"}${ownShares}</button>`}
  </li>`;
}

/** "Spread 0.01", or the sum up to the level that is pointed at. */
function note(book, pointed, spec) {
  const side = pointed && (pointed.sellers ? book.asks : book.bids);
  if (side?.[pointed.index]) {
    const { shares: sum, average } = upTo(side, pointed.index);
    const to = decimal(side[pointed.index].price, spec.places);
    return `To ${to}: ${shares(sum)} shares at ${rounded(average, spec.places)}`;
  }
  const [ask, bid] = [book.asks[0], book.bids[0]];
  if (ask && bid && bid.price >= ask.price) return "Crossed until the auction";
  return ask && bid ? `Spread ${decimal(ask.price - bid.price, spec.places)}` : "";
}

/** How many digits wide the columns must be for these levels. A comma or a point counts half. */
function widths(levels, places = 2) {
  const widest = (text) => String(Math.max(0, ...levels.map(text).map((number) => (number.length + number.replace(/\D/g, "").length) / 2)));
  return {
    "--whole": widest((level) => decimal(level.price).split(".")[0]),
    "--rest": String(places + 0.5),
    "--shares": widest((level) => shares(level.shares)),
  };
}

export const Book = memo(({ book, trades, spec, orders, delay, depth, hasTicket }) => {
  const element = useRef();
  const [levels, setLevels] = useState(levelsIn(COLUMN, hasTicket));
  const [pointed, setPointed] = useState(null);
  useEffect(() => {
    const observer = new ResizeObserver(() => setLevels(levelsIn(element.current.clientHeight, hasTicket)));
    observer.observe(element.current);
    observer.observe(document.body);
    return () => observer.disconnect();
  }, [hasTicket]);
  const name = spec?.symbol ?? "";
  const known = spec && book;
  const asks = known ? book.asks.slice(0, levels) : [];
  const bids = known ? book.bids.slice(0, levels) : [];
  const most = Math.max(...asks.map((level) => level.shares), ...bids.map((level) => level.shares), 1);
  const own = known ? ownLevels(orders, name) : [];
  const mineOf = (side) => new Map(own.filter((level) => level.side === side).map((level) => [level.price, level]));
  const places = Array.from({ length: levels }, (_, index) => index);
  const row = (side, sellers, mine) => (index) => html`<${Row} key=${index} level=${side[index]} index=${index}
    sellers=${sellers} spec=${spec} most=${most} mine=${mine} onPoint=${setPointed} />`;
  return html`<section class="book" aria-label="Order book of ${name}" ref=${element}>
    <div class="ladder" style=${widths([...asks, ...bids], spec?.places)} onKeyDown=${moveFocus} onPointerLeave=${() => setPointed(null)}>
      <div class="columns"><b>Sellers</b><span>Shares</span><span>${delay ? html`<${Delay} delay=${delay} />` : "Mine"}</span></div>
      <ol class="sellers" aria-label="Sellers">${[...places].reverse().map(row(asks, true, mineOf("sell")))}</ol>
      <ol class="buyers" aria-label="Buyers">${places.map(row(bids, false, mineOf("buy")))}</ol>
      ${depth < levels && html`<p class="hint unseen-levels">You see ${levelWords(depth)} only.</p>`}
      <div class="columns"><b>Buyers</b><span class="note">${known && note(book, pointed, spec)}</span></div>
    </div>
    <${Trades} trades=${trades} spec=${spec} delay=${delay} />
  </section>`;
});

const Trades = memo(({ trades, spec, delay }) => html`<table class="trades" aria-label="Last trades">
  <thead><tr><th>${delay ? html`<${Delay} delay=${delay} />` : "Trades"}</th><th>Price</th><th>Shares</th><th>Taker</th></tr></thead>
  <tbody>${spec && trades.slice(0, 40).map((trade) => html`<tr key=${trade.match} class=${trade.busted ? "busted" : ""}>
    <td>${tenths(trade.at)}</td><td class=${TAKERS[trade.taker]?.[1]}>${decimal(trade.price, spec.places)}</td>
    <td>${shares(trade.shares)}</td><td>${trade.busted ? "Busted" : TAKERS[trade.taker]?.[0]}</td></tr>`)}</tbody>
</table>`);
