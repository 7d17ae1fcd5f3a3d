// The state at a glance: status line, figures, latency, stages, rejects, nodes and alarms. What is not known is empty.

import { shares } from "../state/numbers.js";
import { set } from "../state/store.js";
import { city, clock, day, hour, span } from "../state/times.js";
import { html } from "../vendor/htm-preact.js";
import { count, isTested } from "./acts.js";
import { alarms, UNSERVED_MS } from "./alarms.js";
import { clusterOf, current, pageOf } from "./cluster.js";
import { signOut } from "./link.js";

const NAMED = 3; // symbols of each state that the status line names
const WINDOW_MS = 5000; // of one point of the latency
const STAGES = ["nic_receive", "gateway_sequencer", "gateway_ingress", "sequencer_inbound", "engine", "publisher", "gateway_egress", "nic_transmit"];

const micros = (ns) => (ns == null ? "" : ns < 1e6 ? (ns / 1000).toFixed(1) : shares(Math.round(ns / 1000)));
const backlog = (status) => Math.max(status.command_log.backlog_percent, status.event_log.backlog_percent);

/** "26.1 µs", "1.2 s": three digits at most. */
function duration(ns) {
  const power = Math.min(Math.max(Math.floor(Math.log10(Math.max(ns, 1)) / 3), 0), 3);
  return `${Number((ns / 1000 ** power).toPrecision(3))} ${["ns", "µs", "ms", "s"][power]}`;
}

const period = ({ recent_seconds: seconds }) => span(seconds == null ? 300 : seconds < 120 ? seconds : Math.round(seconds / 60) * 60);

export function Status({ state }) {
  const { seen, lost, me } = state;
  const end = html`<span>${me.operator} <button class="link" onClick=${signOut}>Sign out</button></span>`;
  if (lost) {
    return html`<header class="status trouble" role="alert"><b>rialto operations</b>
      <span class="what"><b>Connection lost.</b> This state is from ${clock(seen.now)}. ${lost}</span><span class="end">${end}</span></header>`;
  }
  const [status, raised, cluster] = [current(seen), alarms(state), clusterOf(state)];
  const leader = cluster?.leader?.id !== seen.node && cluster?.leader;
  const address = leader && pageOf(leader, state);
  const leaders = leader && (address ? html`<a href=${address}>Open the page of node ${leader.id}</a>` : `Use the page of node ${leader.id}${leader.host ? ` (${leader.host})` : ""}.`);
  const some = (state, is) => {
    const names = (seen.symbols ?? []).filter(is).map((symbol) => symbol.name);
    return names.length > 0 && html`<span class="what">${count(names.length, "symbol")} ${state}: <b>${names.slice(0, NAMED).join(", ")}${names.length > NAMED && ", …"}</b></span>`;
  };
  const market = seen.market === "call" ? "in a call" : seen.breaker ? `${seen.market} at breaker level ${seen.breaker}` : seen.market;
  const waiting = (seen.as_of ? [] : seen.requests ?? []).filter((request) => request.by !== me.operator).length;
  const closes = seen.market === "open" && status?.hours?.closes;
  return html`<header class="status"><b>rialto operations</b>
    ${seen.as_of ? html`<span class="what" role="alert"><b class="mark">Tables, requests and record are from ${clock(seen.as_of)}.</b> ${leaders}</span>`
      : html`<span><b class=${seen.market === "halted" ? "mark" : ""}>${seen.exchange === "running" && seen.market ? `Market ${market}` : `Exchange ${seen.exchange}`}</b>
        ${closes && ` until ${hour(closes)}`}</span>`}
    ${status && html`<span>Mode <b>${status.mode.replace("_", " ")}</b></span>`}
    ${cluster?.level && html`<span>Cluster <b>${cluster.level}</b>, leader <b>${cluster.leader ? `node ${cluster.leader.id}` : "none"}</b></span>`}
    ${!seen.as_of && html`${some("halted", (symbol) => symbol.halted)}
      ${some("held", (symbol) => symbol.held)}
      ${seen.market !== "call" && some("in a call", (symbol) => ["call", "pause"].includes(symbol.state) && !symbol.held)}
      ${some("under the short test", isTested)}`}
    <span class="end">
      <span role="status">${raised.length > 0 && html`<b class="mark">${count(raised.length, "alarm")}</b> `}
        ${waiting > 0 && html`<b class="mark">${count(waiting, "approval")} ${waiting > 1 ? "wait" : "waits"} for you</b>`}</span>
      ${end}<button onClick=${() => set({ panel: "help" })}>Keys <kbd>?</kbd></button>
      <span class="clock">${day(seen.now)} ${clock(seen.now)} ${city()}</span>
    </span></header>`;
}

export function Figures({ state: { seen } }) {
  const status = current(seen);
  const recent = status?.inside_recent_ns;
  const asOf = seen.as_of ? ` at ${clock(seen.as_of)}` : "";
  const figures = [
    ["Order to answer, 99%", recent?.samples ? micros(recent.p99) : "", "µs", recent && "no orders"],
    [asOf ? `Orders/s${asOf}` : "Orders per second", shares(seen.orders_per_second)],
    [`Rejected, ${period(seen)}`, shares(seen.rejected)],
    ["Open orders", shares(status?.open_orders), status?.tables?.orders && `of ${shares(status.tables.orders.places)}`],
    ["Feed repairs", shares(status?.agents.retransmitter?.answered)],
    ["Archive behind", shares(status && status.command_log.written - status.command_log.archived), status && `commands, ${backlog(status)}%`],
    ["Sessions logged in", shares(status && seen.sessions?.filter((session) => session.logged_in).length), `of ${shares(seen.sessions?.length)}`],
    [asOf ? `Unavailable${asOf}` : "Unavailable today", seen.unserved_ms == null ? "" : (seen.unserved_ms / 1000).toFixed(2), `of ${UNSERVED_MS / 1000} s`],
  ];
  return html`<dl class="figures">${figures.map(([name, value, unit, none]) => html`<div><dt>${name}</dt>
    <dd><b>${value}</b> ${value ? unit : none ?? "not known"}</dd></div>`)}</dl>`;
}

/** Points are [time, 50%, 99%, 99.9%]. The scale is logarithmic, so that one stall does not flatten the rest. */
export function Latency({ state: { seen } }) {
  const points = seen.latency;
  const head = html`<h3>Order to answer <span>on this node, up to one hour</span></h3>`;
  if (!points.length) return html`<section class="latency">${head}<p class="none">This node has answered no order in this time.</p></section>`;
  const [left, right, top, bottom] = [56, 490, 10, 180];
  const from = Math.min(points[0][0], seen.now - 60_000);
  const low = Math.floor(Math.log10(Math.max(Math.min(...points.map((point) => point[1])), 1)));
  const high = Math.max(Math.ceil(Math.log10(Math.max(...points.map((point) => point[3])))), low + 1);
  const x = (time) => left + ((time - from) / (seen.now - from)) * (right - left);
  const y = (ns) => bottom - ((Math.log10(Math.max(ns, 1)) - low) / (high - low)) * (bottom - top);
  // No line crosses a time without orders.
  const path = (at) => points.map((point, n) => `${n && point[0] - points[n - 1][0] < 2 * WINDOW_MS ? "L" : "M"}${x(point[0]).toFixed(1)} ${y(point[at]).toFixed(1)}h0`).join("");
  const last = points.at(-1);
  const labels = ["50%", "99%", "99.9%"].map((name, at) => `${name} ${duration(last[at + 1])}`);
  let above = Infinity;
  return html`<section class="latency">${head}<svg viewBox="0 0 596 208" role="img" aria-label="Latest: ${labels.join(", ")}">
    ${Array.from({ length: high - low + 1 }, (_, n) => 10 ** (low + n)).map((ns) => html`<line x1=${left} x2=${right} y1=${y(ns)} y2=${y(ns)} />
      <text x=${left - 6} y=${y(ns) + 4} text-anchor="end">${duration(ns)}</text>`)}
    ${[0, 1, 2, 3, 4].map((n) => from + (n * (seen.now - from)) / 4).map((time) => html`<text x=${x(time)} y="200" text-anchor="middle">${clock(time)}</text>`)}
    ${labels.map((label, at) => html`<path class=${at === 1 ? "main" : ""} d=${path(at + 1)} />
      <text x=${right + 8} y=${(above = Math.min(y(last[at + 1]) + 4, above - 13))}>${label}</text>`)}
  </svg></section>`;
}

const Plain = ({ heads, rows }) => html`<table class="rows"><thead><tr>${heads.map((head, at) => html`<th class=${at ? "number" : ""}>${head}</th>`)}</tr></thead>
  <tbody>${rows.map((row) => html`<tr>${row.map((cell, at) => html`<td class=${at ? "number" : ""}>${cell}</td>`)}</tr>`)}</tbody></table>`;

function Stages({ seen }) {
  const status = current(seen);
  const [cycles, wait] = [status?.duty_cycles_ns, status?.queue_wait_ns];
  const times = ({ p50, p99, p999, samples }) => (samples ? [duration(p50), html`<b>${duration(p99)}</b>`, duration(p999)] : ["", "", ""]);
  const rows = [...STAGES, "archiver"].filter((name) => cycles?.[name]).map((name) => {
    const { budget_us, overruns } = cycles[name];
    return [name.replace("_", " "), ...times(cycles[name]), duration(budget_us * 1000), shares(overruns)];
  });
  const isUntimed = !wait && status?.agents.gateway_ingress?.without_arrival > 0;
  rows.unshift([isUntimed ? "wait in the queue: the driver gives no time" : "wait in the queue", ...times(wait ?? {}), "", ""]);
  return html`<h3>Stages <span>cycles on this node, since its start</span></h3>
    <div class="stages panel scroll">${cycles ? html`<${Plain} heads=${["Stage", "50%", "99%", "99.9%", "Budget", "Over"]} rows=${rows} />`
      : html`<p class="hint">Not known: the exchange writes no status now.</p>`}</div>`;
}

/** Why orders are rejected, and where their time goes. */
export function Flow({ state: { seen } }) {
  const rejects = seen.rejects ?? [];
  const most = Math.max(...rejects.map((row) => row.count));
  return html`<section class="flow" aria-label="Rejects and stages">
    <h3>Rejects by reason <span>last ${period(seen)}</span></h3>
    <div class="rejects panel scroll">${rejects.length ? rejects.map(({ reason, count }) => html`<p class="reject"><span>${reason}</span>
      <svg viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true"><rect width=${Math.max((100 * count) / most, 1)} height="10" /></svg><span>${shares(count)}</span></p>`)
      : html`<p class="hint">${seen.rejects ? "None." : "Not known."}</p>`}</div>
    <${Stages} seen=${seen} />
  </section>`;
}

export function Health({ state }) {
  const [raised, cluster] = [alarms(state), clusterOf(state)];
  const name = (node) => {
    const address = node.id !== state.seen.node && pageOf(node, state);
    return address ? html`<a href=${address}>${node.id}</a>` : `${node.id}${node.id === state.seen.node ? " (this host)" : ""}`;
  };
  const nodes = cluster?.nodes.map((node) => (node.fault ? [name(node), "no answer", "", ""]
    : [name(node), node.role, shares(node.lag_ms), node.may_lead ? "yes" : html`<span title=${node.why_not}>no</span>`]));
  return html`<section class="health" aria-label="Alarms and nodes">
    <h3>Alarms and nodes <span>${cluster?.level ? `level ${cluster.level}, term ${cluster.term}` : !state.seen.node && "one machine"}</span></h3>
    <div class="panel scroll">${raised.map((alarm) => html`<p class="mark">${alarm}</p>`)}
      ${!raised.length && html`<p class="hint">No alarm.</p>`}
      ${nodes && html`<${Plain} heads=${["Node", "Role", "Behind, ms", "May lead"]} rows=${nodes} />`}</div>
  </section>`;
}
