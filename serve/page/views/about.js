// The company behind a symbol, what is announced for its next day, and its price test: in one line, and in full in a panel.

import { decimal, shares } from "../state/numbers.js";
import { set } from "../state/store.js";
import { html } from "../vendor/htm-preact.js";
import { Panel } from "./panel.js";
import { shortTestEnd } from "./parts.js";

/** Such as "becomes ALFX, split 2 for 1". A delisting drops a split. */
function nextDayWords({ symbol, nextDay: next }) {
  return [
    next.symbol !== symbol && (next.symbol ? `becomes ${next.symbol}` : "delisted"),
    next.symbol && next.splitNew !== next.splitOld && `split ${shares(next.splitNew)} for ${shares(next.splitOld)}`,
    next.perShare > 0 && `pays ${decimal(next.perShare)} a share`,
  ].filter(Boolean).join(", ");
}

/** What a trader must know about a symbol, as sentences. */
export function notices(spec, shortTest) {
  return [
    spec.nextDay && `Next trading day: ${nextDayWords(spec)}.`,
    spec.nextDay && spec.nextDay.symbol !== spec.symbol && "Open orders do not carry over to that day.",
    shortTest && `Price test for short sales, ${shortTestEnd(shortTest)}. A short sale must be a shown limit order above the best bid.`,
  ].filter(Boolean);
}

export function AboutLine({ spec, shortTest }) {
  if (!spec.company && !spec.nextDay && !shortTest) return null;
  return html`<button class="about" aria-haspopup="dialog" onClick=${() => set({ panel: "about" })}>
    ${spec.company && html`<span class="company">${spec.company}</span>`}
    ${spec.nextDay && html`<span class="notice">Next day: ${nextDayWords(spec)}</span>`}
    ${shortTest && html`<span class="notice tested">Price test<span class="long"> for short sales, ${shortTestEnd(shortTest)}</span></span>`}
  </button>`;
}

export function About({ spec, shortTest }) {
  if (!spec) return null;
  return html`<${Panel} title=${spec.symbol}>
    ${spec.company && html`<p><b>${spec.company}</b></p>`}
    ${notices(spec, shortTest).map((text) => html`<p>${text}</p>`)}
  <//>`;
}
