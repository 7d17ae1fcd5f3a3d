// Decimals without floating point. A price is a whole number of 1/10,000, the exchange's unit; money is the same as a
// BigInt, because prices times shares can exceed 2^53. Shares are whole numbers.

const PLACES = 4;
export const UNIT = 10 ** PLACES;

/** "48.02" -> 480200; null for anything that is no decimal with at most four places. */
export function units(text) {
  const found = /^([-−]?)(\d{0,11})(?:\.(\d{0,4}))?$/.exec(text ?? "");
  if (!found || !(found[2] || found[3])) return null;
  const size = Number(found[2] || 0) * UNIT + Number((found[3] ?? "").padEnd(PLACES, "0"));
  return found[1] ? -size : size;
}

/** "412650.40" -> 4126504000n; null stays null. */
export function money(text) {
  const found = /^(-?)(\d+)(?:\.(\d{1,4}))?/.exec(text ?? "");
  if (!found) return null;
  const size = BigInt(found[2] + (found[3] ?? "").padEnd(PLACES, "0"));
  return found[1] ? -size : size;
}

/**
 * What somebody typed, without its separators of thousands; null if a comma or a space stands anywhere else. Many people
 * write decimals with a comma, and 1,5 must never be 15.
 */
export function typed(text) {
  const number = text.trim().replace(/\s/g, " ");
  const isGrouped = /^[1-9]\d{0,2}([, ])\d{3}(\1\d{3})*(\.\d*)?$/.test(number);
  return isGrouped ? number.replace(/[, ]/g, "") : /[, ]/.test(number) ? null : number;
}

/** A price that somebody typed, or null. 9,800 may mean 9.80: commas count only with decimals after them. */
export const typedPrice = (text) => (text.includes(",") && !text.includes(".") ? null : units(typed(text)));

/** Shares that somebody typed, or null. */
export const typedShares = (text) => (/^\d{1,9}$/.test(typed(text) ?? "") ? Number(typed(text)) : null);

/** An amount of money that somebody typed, or null. */
export const typedMoney = (text) => (/^\d+(\.\d{0,2})?$/.test(typed(text) ?? "") ? money(typed(text)) : null);

const group = (digits) => digits.replace(/\B(?=(\d{3})+$)/g, ",");

/** 1298200 -> "1,298,200"; unknown is empty. */
export function shares(count) {
  return count == null ? "" : (count < 0 ? "−" : "") + group(String(Math.abs(count)));
}

/** A price or an amount with at least `places` decimals, more only if it has them; unknown is empty. */
export function decimal(value, places = 2) {
  if (value == null) return "";
  const negative = value < 0;
  const digits = String(negative ? -value : value).padStart(PLACES + 1, "0");
  const rest = digits.slice(-PLACES).replace(/0+$/, "").padEnd(places, "0");
  return (negative ? "−" : "") + group(digits.slice(0, -PLACES)) + (rest && `.${rest}`);
}

/** A price rounded to `places` decimals. */
export function rounded(value, places) {
  const size = 10 ** (PLACES - places);
  return decimal(Math.round(value / size) * size, places);
}

/** With its sign, also when it is positive. */
export const signed = (value, places = 2) => (value > 0 ? "+" : "") + decimal(value, places);

/** An average from the server, with four places: "48.0245". */
export function average(text) {
  const [whole, rest = ""] = (text ?? "").split(".");
  return whole && `${group(whole)}.${rest.slice(0, PLACES).padEnd(PLACES, "0")}`;
}

/** Price x shares as money. */
export const value = (price, count) => BigInt(price) * BigInt(count);

/** The tick that holds at a price. `ticks` is the symbol's list, lowest first: [{from, tick}]. */
export function tickAt(ticks, price) {
  let tick = ticks[0].tick;
  for (const range of ticks) if (price >= range.from) tick = range.tick;
  return tick;
}

/** Decimals that the symbol's smallest tick needs, at least two. */
export function placesOf(ticks) {
  const smallest = Math.min(...ticks.map((range) => range.tick));
  return [100, 10, 1].findIndex((size) => smallest % size === 0) + 2;
}

/** The admitted price `count` ticks away from `price`; one between two ticks goes to the next in that direction. */
export function step(ticks, price, count) {
  const up = count > 0;
  for (let left = Math.abs(count); left > 0; left--) {
    const tick = tickAt(ticks, up ? price : price - 1);
    price = up ? (Math.floor(price / tick) + 1) * tick : (Math.ceil(price / tick) - 1) * tick;
  }
  return Math.max(price, ticks[0].tick);
}
