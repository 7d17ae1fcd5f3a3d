// The symbol that is shown: last price, change, the day's figures.

import { decimal, shares, signed } from "../state/numbers.js";
import { get, set } from "../state/store.js";
import { callWords } from "../trade/words.js";
import { html } from "../vendor/htm-preact.js";
import { AboutLine } from "./about.js";
import { Delay, direction, memo, percent } from "./parts.js";

const ROOMY = 20; // characters of symbol, price and change that a phone shows at their full size

const Figure = ({ name, text }) => html`<div class="figure"><dt>${name}</dt><dd>${text}</dd></div>`;

export const Head = memo(({ spec, statistics: s = {}, old, market, delay }) => {
  if (!spec) return html`<section class="head" aria-label="Last price"></section>`;
  const show = (price) => decimal(price, spec.places);
  const mark = old ? "Old price" : market === "halted" || s.state === "halted" ? "Halted" : s.held ? "Call held" : s.call ? callWords(s.call) : s.auctionsOnly ? "No more auctions today" : "";
  const isLong = (spec.symbol + show(s.price) + (mark || (s.last == null ? "Previous close" : percent(s.percent)))).length > ROOMY;
  const arrow = { up: "▲", down: "▼" }[direction(s.percent)] ?? "";
  return html`<section class="head" aria-label="Last price of ${spec.symbol}">
    <div class="prices ${isLong ? "tight" : ""}">
      <h1><button class="plain" onClick=${() => set({ panel: get().panel === "symbols" ? null : "symbols" })}>${spec.symbol}<span class="more"> ▾</span></button></h1>
      <span class="quote"><span class="big">${show(s.price)}</span><${Delay} delay=${delay} /></span>
      ${mark ? html`<span class="mark">${mark}</span>`
        : s.last == null ? html`<span class="moved before">${s.previous != null && "Previous close"}</span>`
        : html`<span class="moved ${direction(s.percent)}"><span class="arrow">${arrow}</span> <span class="by">${signed(s.change, spec.places)}</span> <span>${percent(s.percent)}</span></span>`}
      <dl>
        ${s.call && html`<${Figure} name="Indicative price" text=${show(s.call.price) || "None"} />
          <${Figure} name="Indicative volume" text=${shares(s.call.volume)} />
          <${Figure} name="Surplus" text=${s.call.surplus ? `${shares(s.call.surplus)} to ${s.call.surplus_side}` : "None"} />`}
        ${s.auctionsOnly && s.last != null && html`<${Figure} name="Change" text=${percent(s.percent)} />`}
        <${Figure} name="High" text=${show(s.high)} />
        <${Figure} name="Low" text=${show(s.low)} />
        <${Figure} name="Volume" text=${shares(s.volume)} />
        <${Figure} name=${s.previous == null ? "Open" : "Previous close"} text=${show(s.previous ?? s.opened)} />
        <${Figure} name="Price band" text=${spec.priceMin != null ? `${show(spec.priceMin)} to ${show(spec.priceMax)}` : ""} />
      </dl>
    </div>
    <${AboutLine} spec=${spec} shortTest=${s.shortTest} />
  </section>`;
});
