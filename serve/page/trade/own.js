// Figures of own orders and positions. Pure functions.

import { money, units, value } from "../state/numbers.js";
import { shownShares } from "./kinds.js";

/** Shares of the person's orders in the book of a symbol, by side and price. `atMost`: an iceberg may have used a part of its peak. */
export function ownLevels(orders, symbol) {
  const levels = new Map();
  for (const order of orders.values()) {
    const { symbol: name, side, price } = order;
    const open = shownShares(order);
    if (name !== symbol || !open) continue;
    const key = `${side} ${price}`;
    const level = levels.get(key) ?? { side, price: units(price), open: 0, atMost: false };
    level.open += open;
    level.atMost ||= Boolean(order.peak && order.executed);
    levels.set(key, level);
  }
  return [...levels.values()];
}

/** What a position is worth at `price` above what it cost, as money; null if either is not known. */
export function openProfit(position, price) {
  const cost = money(position.cost);
  return cost == null || price == null || !position.shares ? null : value(price, position.shares) - cost;
}
