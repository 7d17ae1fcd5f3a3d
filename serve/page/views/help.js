// The panel of `?`: keys, choices, licences.

import { typedMoney } from "../state/numbers.js";
import { choose, setting } from "../state/settings.js";
import { html, useState } from "../vendor/htm-preact.js";
import { Choice } from "./parts.js";
import { Panel } from "./panel.js";

const KEYS = [
  ["/", "find a symbol"], ["B  S", "buy, sell: go to the shares"], ["Enter", "shares, price, button, send"], ["↑ ↓", "one step; with Shift ten"],
  ["K", "order book; Enter takes a price"], ["O", "open orders; Delete cancels, Enter changes"], ["Shift X twice", "cancel all open orders"],
  ["1 to 5", "chart: 1m to 1d"], ["R", "read out last, best seller, best buyer"], ["?  Esc", "open and close this"],
];
const THEMES = [["system", "As the system"], ["dark", "Dark"], ["light", "Light"]];
const LICENCES = [
  ["lightweight-charts-LICENSE.txt", "Lightweight Charts, Apache License 2.0"], ["htm-LICENSE.txt", "htm, Apache License 2.0"],
  ["preact-LICENSE.txt", "Preact, MIT License"],
];

export function Help() {
  const [, redraw] = useState(0);
  const take = (name, value) => {
    choose(name, value);
    redraw((count) => count + 1);
  };
  const unreadable = setting("askAbove").trim() && typedMoney(setting("askAbove")) == null;
  return html`<${Panel} title="Keys and settings">
    <dl class="keys wide">${KEYS.map(([keys, text]) => html`<div><dt>${keys.split("  ").map((key) => html`<kbd>${key}</kbd> `)}</dt><dd>${text}</dd></div>`)}</dl>
    <label class="check wide"><input type="checkbox" checked=${setting("letters")} onChange=${(event) => take("letters", event.target.checked)} /> Single letters act as keys</label>
    <h3>Colours</h3>
    <${Choice} label="Colours" value=${setting("theme")} options=${THEMES} onChoose=${(theme) => take("theme", theme)} />
    <label>Ask again before orders above a value of
      <input type="text" inputmode="decimal" value=${setting("askAbove")} placeholder="never" onInput=${(event) => take("askAbove", event.target.value)} />
      <span class="note">${unreadable && html`<span class="mark">Write it as 10,000.50. Until then every order asks again.</span>`}</span></label>
    <h3>Licences</h3>
    <p class="licences">TradingView Lightweight Charts™<br />Copyright (c) 2026 TradingView, Inc.${" "}
      <a href="https://www.tradingview.com/" target="_blank" rel="noopener noreferrer">https://www.tradingview.com/</a></p>
    <p class="licences">${LICENCES.map(([file, text]) => html`<a href="vendor/${file}" target="_blank">${text}</a> `)}</p>
  <//>`;
}
