// The order ticket. Each part has its place, whatever it says: nothing moves when something happens.

import { decimal, shares, typedShares } from "../state/numbers.js";
import { get, setTicket } from "../state/store.js";
import { buttonWords, closedBecause, judge, movedPrice, movedShares } from "../trade/check.js";
import { choices, NOTHING_MORE } from "../trade/kinds.js";
import { submit } from "../trade/send.js";
import { orderWords } from "../trade/words.js";
import { html } from "../vendor/htm-preact.js";
import { AccountActs } from "./account.js";
import { Answers, Holdings } from "./answers.js";
import { More } from "./more.js";
import { Choice } from "./parts.js";

const SIDES = [["buy", "Buy"], ["sell", "Sell"]];
const TYPES = [["limit", "Limit"], ["market", "Market"]];
const FORCES = [["day", "Day"], ["ioc", "IOC"], ["fok", "FOK"]];
const KINDS = [["limit day", "Limit, Day"], ["limit ioc", "Limit, IOC"], ["limit fok", "Limit, FOK"], ["market ioc", "Market"]];
const MORE_KINDS = [["limit more", "Limit, more…"], ["market more", "Market, more…"]];

/** A number with − and +. `move(count)` gives the text some steps away; Enter goes on to `next`. */
function Field({ id, label, link, text, wrong, warning, move, onText, next, closed, tidy }) {
  const change = (count) => onText(move(count));
  const onKeyDown = (event) => {
    if (event.key === "ArrowUp" || event.key === "ArrowDown") {
      event.preventDefault();
      change((event.key === "ArrowUp" ? 1 : -1) * (event.shiftKey ? 10 : 1));
    } else if (event.key === "Enter") {
      event.preventDefault();
      document.getElementById(next)?.focus();
    }
  };
  // No component: one that is made here would be another one in each drawing, and lose a press that has begun.
  const step = (count, sign, name) => html`<button type="button" tabindex="-1" aria-label="${label}: ${name}" disabled=${closed}
    onClick=${(event) => change(count * (event.shiftKey ? 10 : 1))}>${sign}</button>`;
  return html`<div class="field">
    <div class="caption"><label for=${id}>${label}</label>${link}</div>
    <div class="box" style=${{ "--length": String(text.length) }}>${step(-1, "−", "one step less")}
      <input id=${id} type="text" inputmode=${id === "shares" ? "numeric" : "decimal"} autocomplete="off" value=${text} disabled=${closed}
        aria-invalid=${String(Boolean(wrong))} aria-describedby="${id}-note" onKeyDown=${onKeyDown}
        onInput=${(event) => onText(tidy ? tidy(event) : event.target.value)} onFocus=${(event) => event.target.select()} />
      ${step(1, "+", "one step more")}</div>
    <p id="${id}-note" class="note">${(wrong || warning) && html`<span class=${wrong ? "mark" : ""}>${wrong || warning}</span>`}</p>
  </div>`;
}

/**
 * Writes the shares with separators of thousands while somebody types; the cursor keeps its distance from the end. Only
 * the page's own commas are moved: one that somebody has entered stays, so that the ticket can refuse 1,5.
 */
function grouped({ target: input, data, inputType }, before) {
  const isOwn = (!before || typedShares(before) != null) && (/^\d+$/.test(data) || inputType?.startsWith("delete"));
  const count = typedShares(isOwn ? input.value.replaceAll(",", "") : input.value);
  const after = input.value.length - input.selectionStart;
  const text = count == null ? input.value : shares(count);
  if (text !== input.value) {
    input.value = text;
    const cursor = Math.max(text.length - after, 0);
    input.setSelectionRange(cursor, cursor);
  }
  return text;
}

function Costs({ judged, ticket, symbol, fees }) {
  const { cost, available, count, complete } = judged;
  const buying = ticket.side === "buy";
  const rows = buying
    ? [[fees?.schedule ? "Cost with fees, at most" : "Cost, at most", decimal(cost), true], ["Cash available", decimal(available)],
       ["Available afterwards", cost != null && available >= cost ? decimal(available - cost) : ""]]
    : [[fees?.schedule ? "After fees, at least" : "You receive, at least", decimal(cost), true], [`${symbol} available`, shares(available)],
       ["Available afterwards", complete && available >= count ? shares(available - count) : ""]];
  return html`<dl class="costs">${rows.map(([name, text, strong]) => html`<div class=${strong ? "strong" : ""}><dt>${name}</dt><dd>${text}</dd></div>`)}</dl>`;
}

/** What will happen, what just happened, or why nothing can. */
function Message({ state, judged, closed }) {
  const { ticket } = state;
  const { result } = ticket;
  // Without a connection, what an order has done may be out of date.
  if (result && (result.kind !== "good" || state.link.state === "live")) {
    return html`<div class="message ${result.kind}"><div><b>${result.title}</b> ${result.text}
      ${result.fix && html`<button type="button" onClick=${() => setTicket(result.fix.ticket)}>${result.fix.label}</button>`}</div></div>`;
  }
  if (closed) return html`<div class="message"><p><b>${closed.title}</b> ${closed.text}</p></div>`;
  return html`<div class="message"><p>${judged.sentence.map((part) => (part.mark ? html`<b class="mark">${part.text}</b>` : part.strong ? html`<b>${part.text}</b>` : part.text))}</p></div>`;
}

function Submit({ state, judged, closed }) {
  const { ticket, symbol, confirm } = state;
  const words = buttonWords(ticket, symbol, judged);
  const again = confirm?.what === words;
  const text = ticket.sending ? (ticket.result ? "Waiting for the answer" : "Sending…")
    : closed?.button ?? (again ? `Press again: ${words[0].toLowerCase()}${words.slice(1)}` : words);
  const off = Boolean(closed || ticket.sending || !judged.ready);
  return html`<button id="send" type="submit" class="send ${ticket.side} ${closed || ticket.sending ? "closed" : ""}" aria-disabled=${String(off)}>${text}</button>`;
}

export function Ticket({ state }) {
  const { ticket, symbol, book } = state;
  if (!state.symbols.has(symbol)) return html`<section class="ticket" aria-label="New order"></section>`;
  const judged = judge(state);
  const closed = closedBecause(state);
  const buying = ticket.side === "buy";
  const market = ticket.type === "market";
  const best = (buying ? book?.asks : book?.bids)?.[0];
  const show = (price) => decimal(price, judged.spec.places);
  const bestLink = best && !market && html`<button type="button" class="link" onClick=${() => setTicket({ price: show(best.price) })}>
    Best ${buying ? "seller" : "buyer"} ${show(best.price)}${state.delay ? ", delayed" : ""}</button>`;
  const maxLink = judged.max != null && html`<button type="button" class="link" onClick=${() => setTicket({ shares: shares(judged.max) })}>Max ${shares(judged.max)}</button>`;
  const onSubmit = (event) => {
    event.preventDefault();
    submit();
  };
  const { changing, more } = ticket;
  const offered = choices(state.limits);
  const toggleMore = () => setTicket({ more: more ? null : NOTHING_MORE });
  const onKind = ({ target }) => {
    const [type, force] = target.value.split(" ");
    setTicket(force === "more" ? { type, more: more ?? NOTHING_MORE } : { type, more: null, ...(type === "limit" && { force }) });
  };
  return html`<section class="ticket ${more ? "has-more" : ""}" aria-label="New order">
    <form onSubmit=${onSubmit} autocomplete="off"><div class="entries">
      ${changing
        ? html`<div class="changing"><span><b>Change</b> ${orderWords(changing, changing.open)}</span>
            <button type="button" class="small" onClick=${() => setTicket({ changing: null, shares: "" })}>Keep it</button></div>`
        : html`<${Choice} label="Side" kind="sides" value=${ticket.side} options=${SIDES} onChoose=${(side) => setTicket({ side })} />
          <div class="kinds"><${Choice} label="Type" value=${ticket.type} options=${TYPES} onChoose=${(type) => setTicket({ type })} />
            ${!more && html`<${Choice} label="Valid" value=${market ? "ioc" : ticket.force} options=${market ? [["ioc", judged.call ? "In the auction" : "At once"]] : FORCES}
              onChoose=${(force) => setTicket({ force })} />`}
            ${(offered || more) && html`<button type="button" class="link" aria-expanded=${String(Boolean(more))} onClick=${toggleMore}>${more ? "Less" : "More"}</button>`}</div>
          <select class="narrow" aria-label="Type and validity" value="${ticket.type} ${more ? "more" : market ? "ioc" : ticket.force}" onChange=${onKind}>
            ${[...KINDS, ...(offered ? MORE_KINDS : [])].map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select>
          ${more && html`<${More} more=${more} offered=${offered ?? { kinds: [], valids: [] }} />`}`}
      <${Field} id="shares" label="Shares" text=${ticket.shares} link=${maxLink} wrong=${judged.wrong.shares} warning=${judged.warning}
        move=${(count) => movedShares(judged, get().ticket.shares, count)} tidy=${(event) => grouped(event, get().ticket.shares)}
        onText=${(text) => setTicket({ shares: text })} next=${market ? "send" : "price"} />
      <${Field} id="price" label=${market ? "Price: the market's" : "Limit price"} text=${market ? "" : ticket.price} link=${bestLink} wrong=${judged.wrong.price} closed=${market}
        move=${(count) => movedPrice(judged, get().ticket.price, count)} onText=${(price) => setTicket({ price })} next="send" />
      <${Costs} judged=${judged} ticket=${ticket} symbol=${symbol} fees=${state.fees} /></div>
      <${Message} state=${state} judged=${judged} closed=${closed} />
      <${Submit} state=${state} judged=${judged} closed=${closed} />
    </form>
    <${Answers} answers=${state.answers} />
    <${Holdings} account=${state.session.account} balances=${state.balances} position=${state.positions.get(symbol)} symbol=${symbol}
      price=${state.statistics.get(symbol)?.price} delay=${state.delay} />
    <${AccountActs} venue=${state.venue} />
  </section>`;
}
