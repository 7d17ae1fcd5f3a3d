// The right column: one act at a time, its answer, and the requests that wait for a second person.

import { shares } from "../state/numbers.js";
import { draw, get, set } from "../state/store.js";
import { clock } from "../state/times.js";
import { html, useEffect, useRef } from "../vendor/htm-preact.js";
import { Choice, focusDrawn, moveFocus } from "../views/parts.js";
import { count, decision, formsFor, KINDS } from "./acts.js";
import { act, newId, refresh } from "./link.js";
import { Preview } from "./preview.js";

const WHY_BYTES = 120;
const NAMES = ["symbol", "firm", "account", "to", "operator"]; // fields whose values have no small letters
const BUSY_MS = 1000; // before an act that the service had no time for is sent again
const OFFERED = 200; // names that the target's field suggests

/** `sent`: the act as it was sent, until its answer is known. `answer`: {bad, title, text, limits, balances}. */
export const NO_DRAFT = { kind: "market", form: null, target: "", values: {}, why: "", typed: "", sent: null, busy: false, answer: null };

/** Draws at once: the next key may be Enter, and must find the form as it is now. */
function put(parts) {
  set({ draft: { ...get().draft, ...parts } });
  draw();
}

/** What was confirmed is no longer what would be sent. Nothing changes while an answer is missing. */
const edit = (parts) => get().draft.sent || put({ typed: "", answer: null, ...parts });

export const chooseKind = (kind) => edit({ ...NO_DRAFT, kind });

/** Makes a row of a table the target, but never while a confirmation is being typed. */
export function chooseTarget(kind, target) {
  const { draft } = get();
  if (draft.typed) return;
  edit(draft.kind === kind && !draft.form?.adds && !draft.form?.request ? { target } : { ...NO_DRAFT, kind, target });
}

function open(form, chosen) {
  const values = Object.fromEntries((form.fields ?? []).map(({ name, options }) => [name, options?.[0][0] ?? ""]));
  edit({ form, values: { ...values, ...chosen }, why: "", target: form.adds || get().draft.form?.adds ? "" : get().draft.target });
  focusDrawn(".draft input, .draft .send");
}

const asName = (text) => text.trim().toUpperCase();

function deedsOf({ kind, form, target, values }, seen) {
  if (form.deeds) return form.deeds(seen);
  if (form.request) return [{ act: form.act, request: String(form.request.number) }];
  const entered = Object.entries(values).map(([name, value]) => [name, NAMES.includes(name) ? asName(value) : value.trim()]).filter(([, value]) => value);
  const subject = form.adds ? { kind, name: asName(target) } : { [kind]: kind === "market" ? "true" : asName(target) };
  return [{ act: form.act, ...(form.alone ? {} : subject), ...Object.fromEntries(entered) }];
}

/** The answer to several acts. */
function summed(results) {
  const refused = results.map(({ record }) => record).filter((record) => record.outcome !== "done");
  const text = refused.map(({ deed, refusal }) => `Refused: ${deed} (${refusal}).`).join(" ");
  return { bad: refused.length > 0, title: `Done: ${results.length - refused.length} of ${count(results.length, "act")}.`, text };
}

function told({ record, limits, canceled, is_canceling, sequel }, { form, values }) {
  if (limits) return { title: limits.length ? "" : "No limits.", limits: limits.filter((row) => row.limit), balances: limits.filter((row) => row.asset) };
  const { outcome, deed, refusal, lapses, request } = record;
  const number = `Log number ${shares(record.number)}.`;
  const orders = is_canceling ? "Orders are still being canceled." : canceled == null ? "" : `${count(canceled, "order")} canceled.`;
  return {
    done: { title: `Done: ${deed}.`, text: `${sequel ?? orders} ${number}` },
    requested: { request: record.number, title: `Asked: ${deed}.`, text: `${form.meanwhile?.(values) || "Nothing changes"} until another operator approves it, by ${clock(lapses)}. ${number}` },
    declined: { title: `Declined: ${deed}.`, text: number },
    repeated: { title: "Nothing changed.", text: `The same was asked for ${request ? `with log number ${shares(request)}` : "on an earlier day"}.` },
    refused: { bad: true, title: `Refused: ${refusal}.`, text: `Nothing changed. ${sequel ?? ""} ${number}` },
  }[outcome];
}

/** The service counts requests, and many acts in a row may be too many. */
const patiently = (wish) => act(wish).catch(async (problem) => {
  if (problem.status !== 429) throw problem;
  await new Promise((resolve) => setTimeout(resolve, BUSY_MS));
  return patiently(wish);
});

/** Sends the draft. After a lost answer it sends the same again, with the same id. */
async function send() {
  const { draft, seen } = get();
  const sent = draft.sent ?? { day: seen.day, wishes: deedsOf(draft, seen).map((deed) => ({ id: newId(), why: draft.why.trim(), deed })) };
  if (sent.day !== seen.day) {
    return put({ answer: { bad: true, title: "Not sent: another day has begun.", text: `It would be a second act. Look in the record of ${sent.day}.` } });
  }
  put({ sent, busy: true, answer: null });
  const results = [];
  try {
    for (const wish of sent.wishes) results.push(await patiently(wish));
    const [result] = results;
    const answer = draft.form.deeds ? summed(results) : told(result, draft);
    if (result?.key) set({ newKeys: [...get().newKeys, { deed: result.record.deed, key: result.key }] });
    put({ sent: null, busy: false, typed: "", answer, ...(answer.bad || answer.limits ? {} : { form: null }) });
    if (!get().draft.form) focusDrawn(".verbs button");
    refresh().catch(() => {}); // the status line says why
  } catch (problem) {
    // An error of a repeat says nothing about the first attempt.
    const unknown = problem.unknown || draft.sent || results.length > 0;
    const answer = unknown
      ? { bad: true, title: "No answer. The act may be done.", text: `Sending it again is safe: it is the same act. Cause: ${problem.message}` }
      : { bad: true, title: "Nothing changed:", text: problem.message };
    put({ sent: unknown ? sent : null, busy: false, answer });
  }
}

function Field({ label, value, options, empty, onEnter, ...more }) {
  const onInput = (event) => onEnter(event.target.value);
  return html`<label>${label}${options
    ? html`<select value=${value} onInput=${onInput}>${options.map(([option, text]) => html`<option value=${option}>${text}</option>`)}</select>`
    : html`<input value=${value} placeholder=${empty} onInput=${onInput} autocomplete="off" spellcheck=${false} ...${more} />`}</label>`;
}

function Draft({ state: { draft, seen, me, lost } }) {
  const { kind, form, values, why, typed, sent, busy } = draft;
  const [, title, list] = KINDS.find(([name]) => name === kind);
  const named = list && !form.request;
  const name = form.request ? String(form.request.number) : named ? asName(draft.target) : "MARKET";
  const it = form.request ? `request ${name}` : named ? `${title.toLowerCase()} ${name || "…"}` : "the market";
  const rows = seen[list] ?? [];
  const [main, rest] = form.says(it, values, named ? rows.find((row) => row.name === name) : { open_orders: seen.status?.open_orders }, seen);
  const missing = [
    !name && `Enter the ${title.toLowerCase()}.`,
    ...(form.fields ?? []).map((field) => !field.empty && !field.options && !values[field.name].trim() && `Enter: ${field.label}.`),
    !form.looks && !form.request && !why.trim() && "Enter the reason.",
    new TextEncoder().encode(why.trim()).length > WHY_BYTES && `The reason has more than ${WHY_BYTES} bytes.`,
    form.deeds?.(seen).length === 0 && "There is nothing to do.",
    form.typed && asName(typed) !== name && `Type ${name} to confirm.`,
  ].find(Boolean);
  const closed = busy || (missing && !sent);
  const onSubmit = (event) => {
    event.preventDefault();
    if (!closed) send();
  };
  const heading = `${form.title ?? form.label} ${it}`;
  return html`<form class="draft" onSubmit=${onSubmit} aria-label=${heading}>
    <h2>${heading}</h2>
    <fieldset disabled=${Boolean(sent)}>
      <div class="fields">
        ${named && html`<${Field} label=${title} value=${draft.target} list=${form.adds ? undefined : "names"} onEnter=${(target) => edit({ target })} />
          <datalist id="names">${rows.filter((row) => row.name.startsWith(name)).slice(0, OFFERED).map((row) => html`<option value=${row.name} />`)}</datalist>`}
        ${form.fields?.map(({ name, ...field }) => html`<${Field} key=${name} ...${field} value=${values[name]}
          onEnter=${(value) => edit({ values: { ...get().draft.values, [name]: value } })} />`)}
      </div>
      ${!form.looks && html`<${Field} label="Why (kept in the record)" value=${why} empty=${form.request && "optional"} onEnter=${(why) => put({ why })} />`}
      <p class="says"><b>${main}</b> ${rest}</p>
      ${form.request && html`<${Preview} number=${form.request.number} seen=${seen} lost=${lost} />`}
      ${form.typed && html`<${Field} label="Type ${name || "the name"} to confirm" value=${typed} onEnter=${(typed) => put({ typed })} />`}
    </fieldset>
    <button class="send ${closed ? "closed" : ""}" aria-disabled=${String(Boolean(closed))}>
      ${busy ? "Sending…" : sent ? "Send it again" : form.second && me.second ? "Ask a second operator" : heading}</button>
    <p class="hint">${sent && !busy
      ? html`<button type="button" class="link" onClick=${() => put({ sent: null, form: null, typed: "", answer: null })}>Stop trying: I will look in the record</button>`
      : missing}</p>
  </form>`;
}

const small = (heads, rows) => rows?.length > 0 && html`<table><thead><tr>${heads.map((head) => html`<th>${head}</th>`)}</tr></thead>
  <tbody>${rows.map((row) => html`<tr>${row.map((cell) => html`<td>${cell}</td>`)}</tr>`)}</tbody></table>`;

/** A reference for an element that is scrolled into view whenever `content` is a new one. */
function useInView(content) {
  const element = useRef();
  useEffect(() => void (content && element.current.scrollIntoView({ block: "nearest" })), [content]);
  return element;
}

function Secret({ shown }) {
  const copied = () => set({ newKeys: get().newKeys.filter((other) => other !== shown) });
  return html`<div class="mark secret" role="alert" ref=${useInView(shown)}><b>${shown.deed}.</b> Copy the key now: it is not shown again.
    <code>${shown.key}</code><button class="small" onClick=${copied}>I have copied it</button></div>`;
}

/** An answer about a request, as it stands now. */
function following(answer, { acts, requests }) {
  const isOver = answer?.request && acts?.some((act) => act.number >= answer.request) && !requests.some(({ number }) => number === answer.request);
  if (!isOver) return answer;
  const last = acts.find((act) => act.request === answer.request && act.outcome !== "repeated");
  const end = last ? { done: `${last.by} has approved it.`, declined: `${last.by} has declined it.` }[last.outcome] ?? `It was refused: ${last.refusal}.` : "It does not wait any more.";
  return { ...answer, text: end };
}

function Answer({ given, seen }) {
  const answer = following(given, seen);
  return html`<div class="answer" role="status" ref=${useInView(given)}>${answer && html`<p class=${answer.bad ? "mark" : ""}><b>${answer.title}</b> ${answer.text}</p>`}
    ${small(["Limit", "Venue", "Own", "Used"], answer?.limits?.map((row) => [`${row.limit} ${row.symbol ?? ""}`, row.venue || "none", row.own, row.used]))}
    ${small(["Asset", "Free", "Held"], answer?.balances?.map((row) => [row.asset, row.free, row.held]))}</div>`;
}

function Requests({ state: { seen, me, draft } }) {
  const decides = me.may.includes("approve");
  const button = (request, text, approves) => html`<button class="small" disabled=${Boolean(draft.sent)} aria-label="${text} request ${request.number}"
    onClick=${() => open(decision(request, approves))}>${text}…</button> `;
  return html`<section class="requests" aria-label="Requests">
    <h3>${seen.as_of ? `Requests that waited at ${clock(seen.as_of)}` : seen.requests?.length ? "Waiting for approval" : "No request waits"}</h3>
    ${seen.requests?.map((request) => html`<div key=${request.number}>
      <p>${request.by === me.operator ? "You ask" : `${request.by} asks`}: <b>${request.deed}</b></p>
      <p class="hint">${request.why}</p><p class="hint">Request ${request.number}. Asked at ${clock(request.time)}, lapses at ${clock(request.lapses)}.</p>
      ${request.by !== me.operator && decides && button(request, "Approve", true)}
      ${(request.by === me.operator || decides) && button(request, "Decline", false)}
    </div>`)}
  </section>`;
}

/** What applies to the target now, each with the act that ends it. */
function Offers({ state: { draft, seen, me } }) {
  const [, , list] = KINDS.find(([name]) => name === draft.kind);
  const row = list ? seen[list]?.find((row) => row.name === asName(draft.target)) : { name: "The market", halt: seen.halt };
  return row && !seen.as_of && formsFor(draft.kind, me).map((form) => {
    const offer = form.ends?.(row, seen);
    return offer && html`<p class="offer"><b>${row.name}</b> ${offer.what.replace(/(?<![.!?])$/, ".")}${" "}
      <button class="small" onClick=${() => open(form, offer.values)}>${offer.label}…</button></p>`;
  });
}

export function Desk({ state }) {
  const { draft, newKeys, me } = state;
  return html`<aside class="desk login" aria-label="Acts">
    <${Choice} label="Act on" value=${draft.kind} options=${KINDS} onChoose=${chooseKind} />
    <div class="verbs" role="toolbar" aria-label="Act" onKeyDown=${moveFocus}>
      ${formsFor(draft.kind, me).map((form, at) => html`<button class="small" data-stop tabindex=${at ? -1 : 0} disabled=${Boolean(draft.sent)}
        aria-pressed=${String(form === draft.form)} onClick=${() => open(form)}>${form.label}</button>`)}
    </div>
    <div class="work">
      ${newKeys.map((shown) => html`<${Secret} key=${shown.key} shown=${shown} />`)}
      ${draft.form ? html`<${Draft} state=${state} />` : !draft.answer && html`<p class="hint">Choose an act${draft.target && ` on ${draft.target}`}. A click on a row makes it the target.</p>`}
      <${Answer} given=${draft.answer} seen=${state.seen} />
      ${!draft.form && html`<${Offers} state=${state} />`}
    </div>
    <${Requests} state=${state} />
  </aside>`;
}
