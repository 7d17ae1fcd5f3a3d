// Keys of the whole page. Single letters act outside of text fields only, and can be switched off.

import { showCandles } from "./market/candles.js";
import { decimal } from "./state/numbers.js";
import { setting } from "./state/settings.js";
import { get, say, set, setTicket } from "./state/store.js";
import { span } from "./state/times.js";
import { cancelAll } from "./trade/cancel.js";
import { focusDrawn } from "./views/parts.js";

function order(side) {
  if (!get().session) return;
  set({ screen: "trade" });
  if (!get().ticket.changing) setTicket({ side });
  focusDrawn("#shares");
}

/** The text changes each time, so that a screen reader says it again. */
function readOut() {
  const { symbol, symbols, statistics, book, delay } = get();
  const price = (value) => (value == null ? "none" : decimal(value, symbols.get(symbol)?.places));
  say("");
  setTimeout(() => say(`${symbol}${delay ? `, delayed ${span(delay)}` : ""}: last ${price(statistics.get(symbol)?.last)}, best seller ${price(book?.asks[0]?.price)}, best buyer ${price(book?.bids[0]?.price)}.`), 50);
}

const acts = {
  "/": () => { set({ panel: "symbols" }); focusDrawn("#find"); },
  b: () => order("buy"),
  s: () => order("sell"),
  k: () => focusDrawn(".ladder [data-stop][tabindex='0']"),
  o: () => { set({ tab: "orders", screen: "orders" }); focusDrawn(".tables tbody [data-stop]"); },
  r: readOut,
  "?": () => set({ panel: "help" }),
  X: () => get().session && cancelAll(),
  1: () => showCandles("1m"),
  2: () => showCandles("5m"),
  3: () => showCandles("15m"),
  4: () => showCandles("1h"),
  5: () => showCandles("1d"),
};

/** Listens from now on. */
export function listen() {
  addEventListener("keydown", (event) => {
    const { panel, ticket } = get();
    if (event.key === "Escape") {
      if (panel === "symbols") set({ panel: null });
      else if (!panel && ticket.changing) setTicket({ changing: null, shares: "" });
      return;
    }
    const inField = event.target.closest?.("input, select, textarea, dialog");
    if (inField || event.ctrlKey || event.metaKey || event.altKey || !setting("letters")) return;
    const act = acts[event.key] ?? acts[event.key.toLowerCase()];
    if (!act || (event.key === "X" && !event.shiftKey)) return;
    event.preventDefault();
    act();
  });
}
