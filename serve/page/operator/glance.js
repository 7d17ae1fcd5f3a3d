// The state at a glance: status line, figures, latency, stages, rejects, nodes and alarms. What is not known is empty.

import { shares } from "../state/numbers.js";
import { set } from "../state/store.js";
import { city, clock, day, hour, span } from "../state/times.js";
import { html } from "../vendor/htm-preact.js";
import { count, isTested } from "./acts.js";
import { alarms, backlog, current, UNSERVED_MS } from "./alarms.js";
import { signOut } from "./link.js";

const NAMED = 3; // symbols of each state that the status line names
const WINDOW_MS = 5000; // of one point of the latency
const STAGES = ["nic_receive", "gateway_sequencer", "gateway_ingress", "sequencer_inbound", "engine", "publisher", "gateway_egress", "nic_transmit"];

const micros = (ns) => (ns == null ? "" : ns < 1e6 ? (ns / 1000).toFixed(1) : shares(Math.round(ns / 1000)));
const period = ({ recent_seconds: seconds }) => span(seconds == null ? 300 : seconds < 120 ? seconds : Math.round(seconds / 60) * 60);

export function Status({ state }) {
  const { seen, lost, me } = state;
  const end = html`<span>${me.operator} <button class="link" onClick=${signOut}>Sign out</button></span>`;
  if (lost) {
    return html`<header class="status trouble" role="alert"><b>rialto operations</b>
      <span class="what"><b>Connection lost.</b> This state is from ${clock(seen.now)}. ${lost}</span><span class="end">${end}</span></header>`;
  }
  const [status, raised] = [current(seen), alarms(state)];
  const some = (state, is) => {
    const names = (seen.symbols ?? []).filter(is).map((symbol) => symbol.name);
    return names.length > 0 && html`<span class="what">${count(names.length, "symbol")} ${state}: <b>${names.slice(0, NAMED).join(", ")}${names.length > NAMED && ", …"}</b></span>`;
  };
  const market = seen.market === "call" ? "in a call" : seen.breaker ? `${seen.market} at breaker level ${seen.breaker}` : seen.market;
  const waiting = (seen.requests ?? []).filter((request) => request.by !== me.operator).length;
  const closes = seen.market === "open" && status?.hours?.closes;
  return html`<header class="status"><b>rialto operations</b>
    <span><b class=${seen.market === "halted" ? "mark" : ""}>${seen.exchange === "running" && seen.market ? `Market ${market}` : `Exchange ${seen.exchange}`}</b>
      ${closes && ` until ${hour(closes)}`}</span>
    ${status && html`<span>Mode <b>${status.mode.replace("_", " ")}</b></span>`}
    ${status?.cluster && html`<span>Cluster <b>${status.cluster.level}</b>, leader <b>${status.cluster.leader ? `node ${status.cluster.leader}` : "none"}</b></span>`}
    ${some("halted", (symbol) => symbol.halted)}
    ${some("held", (symbol) => symbol.held)}
    ${seen.market !== "call" && some("in a call", (symbol) => ["call", "pause"].includes(symbol.state) && !symbol.held)}
    ${some("under the short test", isTested)}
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
  const figures = [
    ["Order to answer, 99%", recent?.samples ? micros(recent.p99) : "", "µs", recent && "no orders"],
    ["Orders per second", shares(seen.orders_per_second)],
    [`Rejected, ${period(seen)}`, shares(seen.rejected)],
    ["Open orders", shares(status?.open_orders), status?.tables?.orders && `of ${shares(status.tables.orders.places)}`],
    ["Feed repairs", shares(status?.agents.retransmitter?.answered)],
    ["Archive behind", shares(status && status.command_log.written - status.command_log.archived), status && `commands, ${backlog(status)}%`],
    ["Sessions logged in", shares(status && seen.sessions?.filter((session) => session.logged_in).length), `of ${shares(seen.sessions?.length)}`],
    ["Unavailable today", seen.unserved_ms == null ? "" : (seen.unserved_ms / 1000).toFixed(2), `of ${UNSERVED_MS / 1000} s`],
  ];
  return html`<dl class="figures">${figures.map(([name, value, unit, none]) => html`<div><dt>${name}</dt>
    <dd><b>${value}</b> ${value ? unit : none ?? "not known"}</dd></div>`)}</dl>`;
}

/** Points are [time, 50%, 99%, 99.9%]. The scale is logarithmic, so that one stall does not flatten the rest. */
export function Latency({ state: { seen } }) {
  const points = seen.latency;
  const head = html`<h3>Order to answer <span>microseconds, up to one hour</span></h3>`;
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
  const labels = ["50%", "99%", "99.9%"].map((name, at) => `${name} ${micros(last[at + 1])}`);
  let above = Infinity;
  return html`<section class="latency">${head}<svg viewBox="0 0 596 208" role="img" aria-label="Latest: ${labels.join(", ")}">
    ${Array.from({ length: high - low + 1 }, (_, n) => 10 ** (low + n)).map((ns) => html`<line x1=${left} x2=${right} y1=${y(ns)} y2=${y(ns)} />
      <text x=${left - 6} y=${y(ns) + 4} text-anchor="end">${ns < 1000 ? ns / 1000 : shares(ns / 1000)}</text>`)}
    ${[0, 1, 2, 3, 4].map((n) => from + (n * (seen.now - from)) / 4).map((time) => html`<text x=${x(time)} y="200" text-anchor="middle">${clock(time)}</text>`)}
    ${labels.map((label, at) => html`<path class=${at === 1 ? "main" : ""} d=${path(at + 1)} />
      <text x=${right + 8} y=${(above = Math.min(y(last[at + 1]) + 4, above - 13))}>${label}</text>`)}
  </svg></section>`;
}

const Plain = ({ heads, rows }) => html`<table class="rows"><thead><tr>${heads.map((head, at) => html`<th class=${at ? "number" : ""}>${head}</th>`)}</tr></thead>
  <tbody>${rows.map((row) => html`<tr>${row.map((cell, at) => html`<td class=${at ? "number" : ""}>${cell}</td>`)}</tr>`)}</tbody></table>`;

export function Stages({ state: { seen } }) {
  const status = current(seen);
  const [cycles, wait] = [status?.duty_cycles_ns, status?.queue_wait_ns];
  const times = ({ p50, p99, p999, samples }) => (samples ? [micros(p50), html`<b>${micros(p99)}</b>`, micros(p999)] : ["", "", ""]);
  const rows = [...STAGES, "archiver"].filter((name) => cycles?.[name]).map((name) => {
    const { budget_us, overruns } = cycles[name];
    return [name, ...times(cycles[name]), shares(budget_us), shares(overruns)];
  });
  const isUntimed = !wait && status?.agents.gateway_ingress?.without_arrival > 0;
  rows.unshift([isUntimed ? "wait in the queue: the driver gives no time" : "wait in the queue", ...times(wait ?? {}), "", ""]);
  return html`<section class="stages" aria-label="Stages"><h3>Stages <span>microseconds of a cycle, since the exchange started</span></h3>
    <div class="panel scroll">${cycles ? html`<${Plain} heads=${["Stage", "50%", "99%", "99.9%", "Budget", "Over"]} rows=${rows} />`
      : html`<p class="none">Not known: the exchange writes no status now.</p>`}</div></section>`;
}

export function Health({ state }) {
  const { seen } = state;
  const [raised, cluster, rejects] = [alarms(state), current(seen)?.cluster, seen.rejects ?? []];
  const most = Math.max(...rejects.map((row) => row.count));
  const nodes = cluster?.members.map((node) => [`${node.id}${node.id === cluster.id ? " (this host)" : ""}`, node.role, shares(node.lag_ms),
    node.may_lead ? "yes" : html`<span title=${node.why_not.join("; ")}>no</span>`]);
  return html`<section class="health ${seen.status?.cluster ? "of-cluster" : ""}" aria-label="Rejects, alarms and nodes">
    <h3>Rejects by reason <span>last ${period(seen)}</span></h3>
    <div class="panel scroll">${rejects.length ? rejects.map(({ reason, count }) => html`<p class="reject"><span>${reason}</span>
      <svg viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true"><rect width=${Math.max((100 * count) / most, 1)} height="10" /></svg><span>${shares(count)}</span></p>`)
      : html`<p class="hint">${seen.rejects ? "None." : "Not known."}</p>`}</div>
    <h3>Alarms and nodes <span>${cluster ? `level ${cluster.level}, term ${cluster.term}` : current(seen) && "one machine"}</span></h3>
    <div class="panel scroll">${raised.map((alarm) => html`<p class="mark">${alarm}</p>`)}
      ${nodes ? html`<${Plain} heads=${["Node", "Role", "Behind, ms", "May lead"]} rows=${nodes} />` : !raised.length && html`<p class="hint">No alarm.</p>`}</div>
  </section>`;
}
