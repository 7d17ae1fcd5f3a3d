// In the form of an approval: what the act will change, and the matches of a bust.

import { decimal, shares, units, value } from "../state/numbers.js";
import { clock, serverNow, tenths } from "../state/times.js";
import { html, useEffect, useState } from "../vendor/htm-preact.js";
import { memo } from "../views/parts.js";
import { changesOf } from "./changes.js";
import { balancesOf, matchesOf } from "./link.js";

const DRAWN = 10; // matches at first; each press for more shows ten times as many

/** What the state does not have, by the kind of the terms. Each costs a read of the log or a command, so it is not polled. */
const DETAILS = {
  bust: { name: "matches", read: (request) => matchesOf(request.number) },
  transfer: { name: "balances", read: (request) => balancesOf(request.terms.account) },
};

const known = (text) => text || html`<i>not known</i>`;

const Matches = memo(({ found }) => {
  const [drawn, setDrawn] = useState(DRAWN);
  const rows = found.rows.slice(0, drawn);
  return html`<table class="matches" aria-label="Matches">
      <thead><tr>${["Time, match", "Shares at price", "Amount"].map((head) => html`<th>${head}</th>`)}</tr></thead>
      <tbody>${rows.map((row) => html`<tr><td>${tenths(row.time)} #${row.match}</td>
        <td>${shares(row.shares)} at ${decimal(units(row.price))}</td><td>${decimal(value(units(row.price), row.shares))}</td></tr>`)}</tbody>
    </table>
    ${rows.length < found.count && html`<p class="hint">The first ${shares(rows.length)} of ${shares(found.count)} matches. The sums cover all.${" "}
      ${rows.length < found.rows.length ? html`<button type="button" class="small" onClick=${() => setDrawn(drawn * 10)}>Show more</button>`
        : html`For the whole list, use <code>rialto admin bust --dry-run --json</code>.`}</p>`}`;
});

function Waiting({ request, seen }) {
  const source = DETAILS[request.terms?.kind];
  const [{ details, at, fault }, setRead] = useState({});
  const [turn, setTurn] = useState(0);
  // Any act may have changed them.
  useEffect(() => {
    let isWanted = true;
    source?.read(request).then((details) => ({ details, at: serverNow() }), (problem) => ({ fault: problem.message }))
      .then((read) => isWanted && setRead(read));
    return () => (isWanted = false);
  }, [seen.acts_total, turn]);
  if (source && !details && !fault) return html`<p class="hint">Reading the ${source.name}…</p>`;
  const { changes = [], facts = [], note, warning } = changesOf(request.terms, seen, details);
  return html`${warning && html`<p class="mark">${warning}</p>`}
    ${fault && html`<p class="mark">The ${source.name} are not known: ${fault}</p>`}
    <dl>
      ${facts.map(([name, text]) => html`<div><dt>${name}</dt><dd>${known(text)}</dd></div>`)}
      ${changes.map(({ what, now, after, by }) => html`<div><dt>${what}</dt>
        <dd>${now && now === after ? `stays ${now}` : html`<span>${known(now)}</span> <span>→ <b>${known(after)}</b></span>`}</dd>
        ${by && html`<dd class="by"><b>${by}</b></dd>`}</div>`)}
    </dl>
    ${note && html`<p class="hint">${note}</p>`}
    ${details?.count > 1 && html`<${Matches} found=${details} />`}
    ${source && html`<p class="hint">${at && `The ${source.name} were read at ${clock(at)}. `}
      <button type="button" class="link" onClick=${() => setTurn(turn + 1)}>Read again</button></p>`}`;
}

/** `number`: of the request. Present values follow the state. */
export function Preview({ number, seen, lost }) {
  const request = seen.requests?.find((request) => request.number === number);
  return html`<section class="preview" aria-label="What an approval changes">
    <h3>What an approval changes</h3>
    ${(lost || seen.as_of) && html`<p class="mark">These values are from ${clock(seen.as_of ?? seen.now)}.</p>`}
    ${request ? html`<${Waiting} key=${number} request=${request} seen=${seen} />` : html`<p class="mark">This request does not wait any more.</p>`}
  </section>`;
}
