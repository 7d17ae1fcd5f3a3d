// Figures of own orders and positions. Pure functions.

import { money, units, value } from "../state/numbers.js";

/** Open shares of the person's orders in a symbol, by side and price. */
export function ownLevels(orders, symbol) {
  const levels = new Map();
  for (const { symbol: name, side, price, open } of orders.values()) {
    if (name !== symbol || !open) continue;
    const key = `${side} ${price}`;
    const level = levels.get(key) ?? { side, price: units(price), open: 0 };
    level.open += open;
    levels.set(key, level);
  }
  return [...levels.values()];
}

/** What a position is worth at `price` above what it cost, as money; null if either is not known. */
export function openProfit(position, price) {
  const cost = money(position.cost);
  return cost == null || price == null || !position.shares ? null : value(price, position.shares) - cost;
}
