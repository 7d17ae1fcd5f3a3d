// The cluster as a whole, from what each node says of itself. Pure functions.

const STATUS_OLD_MS = 1000;

/** This host's status file, unless it says nothing about now. */
export const current = (seen) => (seen.exchange === "running" && seen.status_age_ms <= STATUS_OLD_MS ? seen.status : null);

/** A node in the status file, as the row that it would give itself. */
const hearsay = (node) => (node.role === "unreachable" ? { id: node.id, fault: "does not answer" } : { ...node, why_not: node.why_not[0], alarms: [] });

/**
 * {level, term, leader, nodes}; null on one machine, and while nothing is known. A node that has not answered has a `fault`.
 * What only this host's node says of another one stands in until the nodes are asked, and for those without an admin port.
 */
export function clusterOf({ seen, nodes: asked }) {
  const own = current(seen);
  const told = (own?.cluster?.members ?? []).map((node) => (node.id === seen.node ? { ...hearsay(node), alarms: own.alarms } : hearsay(node)));
  const nodes = [...new Map([...told, ...(asked ?? [])].map((node) => [node.id, node])).values()].sort((a, b) => a.id - b.id);
  if (!nodes.length) return null;
  // A leader that is cut off has not heard of its successor yet.
  const newest = nodes.filter((node) => !node.fault).sort((a, b) => b.term - a.term);
  const leader = newest.find((node) => node.role === "leader");
  const { level, term } = [leader, ...newest, own?.cluster].find((node) => node?.level) ?? {};
  return { level, term, leader, nodes };
}

/** The address of a node's page, if this page was opened at its own node's address; else null. */
export function pageOf(node, { seen, nodes }) {
  if (!node.host || location.hostname !== nodes?.find(({ id }) => id === seen.node)?.host) return null;
  return Object.assign(new URL(location.href), { hostname: node.host }).href;
}
