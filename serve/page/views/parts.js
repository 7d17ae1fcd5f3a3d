// Small things that several views use.

import { signed } from "../state/numbers.js";
import { draw } from "../state/store.js";
import { span } from "../state/times.js";
import { Component, html } from "../vendor/htm-preact.js";

/** A view that is drawn again only when one of its properties is another one. */
export function memo(view) {
  return class extends Component {
    shouldComponentUpdate(next) {
      const keys = Object.keys(next);
      return keys.length !== Object.keys(this.props).length || keys.some((key) => next[key] !== this.props[key]);
    }
    render() {
      return html`<${view} ...${this.props} />`; // a component of its own, so that its own state draws it too
    }
  };
}

/** Arrow keys inside a list that is one stop for Tab: moves the focus among its elements with `data-stop`. */
export function moveFocus(event) {
  const by = { ArrowDown: 1, ArrowUp: -1, Home: -Infinity, End: Infinity, ArrowRight: 1, ArrowLeft: -1 }[event.key];
  if (!by || event.altKey || event.ctrlKey || event.metaKey) return;
  const stops = [...event.currentTarget.querySelectorAll("[data-stop]:not(:disabled)")];
  const now = stops.indexOf(event.target.closest("[data-stop]"));
  if (now < 0) return;
  event.preventDefault();
  const next = stops[Math.min(Math.max(now + by, 0), stops.length - 1)];
  for (const stop of stops) stop.tabIndex = stop === next ? 0 : -1;
  next.focus();
}

/** Draws what was set and focuses a part of it before the next key comes, so that no key is lost. */
export function focusDrawn(selector) {
  draw();
  queueMicrotask(() => document.querySelector(selector)?.focus()); // after the drawing, which is such a task too
}

/** One choice of several, as connected buttons. `options`: [[value, text]]. */
export function Choice({ label, value, options, onChoose, kind = "" }) {
  return html`<div class="choice ${kind}" role="radiogroup" aria-label=${label} onKeyDown=${moveFocus}>
    ${options.map(([option, text]) => html`<button type="button" role="radio" data-stop class=${option}
      aria-checked=${String(option === value)} tabindex=${option === value ? 0 : -1}
      onClick=${() => onChoose(option)}>${text}</button>`)}
  </div>`;
}

/** A price with its decimal point at the same place in each row, also where the size differs. */
export function Price({ text }) {
  const point = text.indexOf(".");
  return html`<span class="price"><span class="whole">${text.slice(0, point)}</span><span class="rest">${text.slice(point)}</span></span>`;
}

/** Stands beside prices that are `delay` seconds old; nothing for live ones. */
export const Delay = ({ delay }) => (delay ? html`<span class="mark delay">Delayed ${span(delay)}</span>` : null);

/** A text as a search compares it: in capitals, and without accents. */
export const folded = (text) => (text ?? "").normalize("NFD").replace(/\p{M}/gu, "").toUpperCase();

/** "up", "down" or nothing: the class of a change. */
export const direction = (change) => (change > 0 ? "up" : change < 0 ? "down" : "");

/** A profit or a loss, to the cent; unknown is empty. */
export function Profit({ amount }) {
  const cents = amount == null ? null : ((amount + (amount < 0 ? -50n : 50n)) / 100n) * 100n;
  return html`<span class=${direction(cents)}>${signed(cents)}</span>`;
}

/** "+1.31%" from 131. */
export const percent = (hundredths) => (hundredths == null ? "" : `${signed(hundredths * 100)}%`);

/** How long the price test for short sales applies. `test`: "started" or "continues". */
export const shortTestEnd = (test) => (test === "started" ? "through the next trading day" : "through today");
