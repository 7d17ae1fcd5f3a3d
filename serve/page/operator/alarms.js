// What needs an operator now, as sentences. Each node has its own in its status; here are those that only the page can see.

import { hour } from "../state/times.js";
import { clusterOf, current } from "./cluster.js";

/** 0.01% of a day. */
export const UNSERVED_MS = 8640;

/** Those of all nodes. One that not all of them have names its nodes. */
function ofNodes(nodes) {
  const answered = nodes.filter((node) => !node.fault);
  const all = (node) => [...node.alarms, ...(node.alarms_left_out ? [`${node.alarms_left_out} more alarms are in status.json.`] : [])];
  const byText = Map.groupBy(answered.flatMap((node) => all(node).map((text) => ({ text, id: node.id }))), ({ text }) => text);
  return [...byText].map(([text, of]) => (of.length === answered.length && of.length > 1 ? text : `Node ${of.map(({ id }) => id).join(", ")}: ${text}`));
}

/** After the close, a symbol that is held keeps the day from ending. */
function endWaits(seen, status) {
  const names = (seen.symbols ?? []).filter((symbol) => symbol.held && symbol.call && symbol.state !== "halted").map((symbol) => symbol.name);
  if (status?.phase !== "closed" || !names.length) return "";
  const until = status.hours?.ends && new Date(Date.parse(status.hours.ends) + seen.auctions.end_wait_seconds * 1000).toISOString();
  return `The day's end waits for the closing auction of ${names.join(", ")}${until ? `, until ${hour(until)} at most` : ""}. Uncross ends the hold.`;
}

/** The worst first. */
export function alarms(state) {
  const { seen, silent } = state;
  const [status, cluster] = [current(seen), clusterOf(state)];
  const runs = seen.exchange === "running";
  return [
    !runs && seen.exchange !== "ended" && `The exchange is ${seen.exchange}${seen.node ? " on this host" : ""}.`,
    runs && !status && "The exchange does not write status.json. It may be frozen, or its disk is full.",
    cluster?.level && cluster.level !== "full" && `The cluster's level is ${cluster.level}.`,
    ...(cluster?.nodes ?? []).map((node) => node.fault && (runs || node.id !== seen.node) && `Node ${node.id} ${node.fault}.`),
    (runs || seen.node) && silent && `No act can be sent: ${silent}`,
    ...(cluster ? ofNodes(cluster.nodes) : status?.alarms ?? []),
    seen.fault && `The log cannot be read: ${seen.fault}`,
    endWaits(seen, status),
    ...(seen.symbols ?? []).map((symbol) => symbol.warning && `${symbol.warning}.`),
    seen.unserved_ms > UNSERVED_MS && "The exchange was unavailable for more than 0.01% of a day.",
  ].filter(Boolean);
}
