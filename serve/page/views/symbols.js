// All symbols with last price and change. One stop for Tab, arrows inside, `/` finds.

import { show } from "../market/feed.js";
import { decimal } from "../state/numbers.js";
import { set } from "../state/store.js";
import { haltWords } from "../trade/words.js";
import { html, useState } from "../vendor/htm-preact.js";
import { notices } from "./about.js";
import { Delay, direction, folded, memo, moveFocus, percent } from "./parts.js";

const SHOWN_MAX = 300; // rows that are drawn; the others are found by typing

const Row = memo(({ spec, statistics: s = {}, chosen, stop, isFound }) => {
  const { symbol, places, company } = spec;
  const told = notices(spec, s.shortTest);
  const halted = s.state === "halted";
  const isCall = s.call && !s.auctionsOnly; // a symbol with a timetable is in one all day
  const change = halted ? "Halted" : s.held ? "Held" : isCall ? "Call" : s.last == null && s.previous != null ? "No trade" : percent(s.percent);
  return html`<button type="button" role="option" data-stop class="symbol" aria-selected=${String(chosen)} tabindex=${stop ? 0 : -1}
    onClick=${() => { set({ panel: null }); show(symbol); }}>
    <span class=${told.length ? "noted" : ""} title=${[company, ...told].filter(Boolean).join("\n")}>${symbol}</span>
    ${company && html`<span class="company ${isFound ? "found" : "narrow"}">${company}</span>`}
    <span class="last">${decimal(s.price, places)}</span>
    <span class="change ${halted || s.held || isCall ? "halted" : direction(s.percent)}" title=${haltWords(s.halt).trim()}>${change}</span>
  </button>`;
});

export const Symbols = memo(({ symbols, statistics, symbol, delay, open }) => {
  const [wanted, setWanted] = useState("");
  const text = folded(wanted.trim());
  const found = [...symbols.values()].filter((spec) => [spec.symbol, spec.nextDay?.symbol, folded(spec.company)].some((name) => name?.includes(text)));
  const rank = ({ symbol }) => (symbol === text) + symbol.startsWith(text) + symbol.includes(text);
  found.sort((a, b) => rank(b) - rank(a));
  const shown = found.slice(0, SHOWN_MAX);
  const stop = shown.some((spec) => spec.symbol === symbol) ? symbol : shown[0]?.symbol;
  const onKeyDown = (event) => {
    if (event.key === "Enter" && shown.length) {
      show(shown[0].symbol);
      setWanted("");
      set({ panel: null });
      event.target.blur();
    } else if (event.key === "ArrowDown") {
      event.preventDefault();
      event.target.closest("nav").querySelector("[data-stop][tabindex='0']")?.focus();
    } else if (event.key === "Escape") {
      setWanted("");
      event.target.blur();
    }
  };
  return html`<nav class="symbols ${open ? "open" : ""}" aria-label="Symbols">
    <label class="find"><input id="find" type="text" placeholder="Find symbol" aria-label="Find symbol" autocomplete="off" spellcheck=${false}
      value=${wanted} onInput=${(event) => setWanted(event.target.value)} onKeyDown=${onKeyDown} /><kbd>/</kbd></label>
    <${Delay} delay=${delay} />
    <div class="columns" aria-hidden="true"><span>Symbol</span><span>Last</span><span>Change</span></div>
    <div class="list" role="listbox" aria-label="Symbols" onKeyDown=${moveFocus}>
      ${shown.map((spec) => html`<${Row} key=${spec.symbol} spec=${spec}
        statistics=${statistics.get(spec.symbol)} chosen=${spec.symbol === symbol} stop=${spec.symbol === stop} isFound=${Boolean(text)} />`)}
    </div>
    ${symbols.size > 0 && !found.length && html`<p class="hint">No symbol has “${wanted.trim()}” in its name.</p>`}
    ${found.length > shown.length && html`<p class="hint">${found.length - shown.length} more: type a part of the name.</p>`}
    <a class="credit" href="https://www.tradingview.com/" target="_blank" rel="noopener noreferrer">Charts by TradingView</a>
  </nav>`;
});
