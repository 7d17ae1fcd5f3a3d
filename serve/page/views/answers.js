// Below the ticket: what the exchange answered, and what the account holds.

import { average, decimal, money, shares } from "../state/numbers.js";
import { clock } from "../state/times.js";
import { openProfit } from "../trade/own.js";
import { html } from "../vendor/htm-preact.js";
import { memo, Profit } from "./parts.js";

const ROOMY = 23; // characters of cash and shares that fit beside the name of their row

export const Answers = memo(({ answers }) => html`<section class="answers" aria-label="Answers of the exchange">
  <h2>Answers of the exchange</h2>
  <ol>${answers.map((entry) => html`<li key=${entry.id}><time>${clock(entry.at)}</time> ${entry.text}</li>`)}</ol>
</section>`);

export const Holdings = memo(({ account, balances, position, symbol, price, delay }) => {
  const cash = (name) => decimal(money(balances?.[name]));
  const own = balances ? position ?? { shares: 0, available: 0 } : {};
  const held = own.shares == null ? null : own.shares - own.available;
  const isLong = cash("cash").length + Math.max(shares(own.shares).length, symbol?.length ?? 0) > ROOMY;
  return html`<table class="holdings ${isLong ? "stacked" : ""}">
    <caption>Account ${account}</caption>
    <thead><tr><td></td><th>Cash</th><th>${symbol}</th></tr></thead>
    <tbody>
      <tr><th>Total</th><td>${cash("cash")}</td><td>${shares(own.shares)}</td></tr>
      <tr><th>In open orders</th><td>${cash("held")}</td><td>${shares(held)}</td></tr>
      <tr class="strong"><th>Available</th><td>${cash("available")}</td><td>${shares(own.available)}</td></tr>
      <tr class="profit"><th colspan="3"><div>
        <span>${delay ? "Delayed" : "Open"} profit${own.average_price && `, bought at ${average(own.average_price)}`}</span>
        <${Profit} amount=${openProfit(own, price)} /></div></th></tr>
    </tbody>
  </table>`;
});
