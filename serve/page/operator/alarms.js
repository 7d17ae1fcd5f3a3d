// What needs an operator now, as sentences. The thresholds are those of sysconfig/prometheus/rialto.rules.yml.

import { shares } from "../state/numbers.js";

const STATUS_OLD_MS = 1000;
const BEHIND_MS = 1000;
const BACKLOG_PERCENT = 25;
const DISK_HOURS = 48;
const TABLE_PERCENT = 75;
const FIRMS_NAMED = 5;
/** 0.01% of a day. */
export const UNSERVED_MS = 8640;

/** The exchange's status file, unless it says nothing about now. */
export const current = (seen) => (seen.exchange === "running" && seen.status_age_ms <= STATUS_OLD_MS ? seen.status : null);

export const backlog = (status) => Math.max(status.command_log.backlog_percent, status.event_log.backlog_percent);

const timeLeft = ({ full_in_hours: hours }) => ["less than an hour", "1 hour"][hours] ?? `${hours} hours`;

function tableAlarm([name, { used, places, firm, held, symbol, limit_percent: percent }]) {
  const state = used >= places ? "is full" : percent >= 100 ? `has no place for ${firm}` : "is filling up";
  const table = `${name.replace("_", " ")}${symbol ? ` of ${symbol}` : ""}`;
  return percent >= TABLE_PERCENT && `The table of ${table} ${state}: ${shares(used)} of ${shares(places)} are used, ${shares(held)} by ${firm}.`;
}

function allowanceAlarm(allowances) {
  const limited = Object.entries(allowances).filter(([, firm]) => firm.is_limited);
  const named = limited.sort(([, a], [, b]) => b.used - a.used).slice(0, FIRMS_NAMED);
  const others = limited.length > named.length ? `, and ${limited.length - named.length} more` : "";
  const firms = named.map(([name, { share }]) => `${name} to ${shares(share)}`).join(", ");
  return limited.length > 0 && `The venue is overloaded. It limits these firms, in messages a second: ${firms}${others}.`;
}

/** The worst first. */
export function alarms({ seen, silent }) {
  const status = current(seen);
  const cluster = status?.cluster;
  const runs = seen.exchange === "running";
  return [
    !runs && seen.exchange !== "ended" && `The exchange is ${seen.exchange}${seen.status?.cluster ? " on this host" : ""}.`,
    runs && !status && "The exchange does not write status.json. It may be frozen, or its disk is full.",
    status?.halted_before && `Command ${status.halted_before} crashed the exchange. It waits for operators.`,
    status && status.mode !== "normal" && `The exchange ${status.mode === "halt" ? "has halted itself" : "takes cancels only"}.`,
    cluster && cluster.level !== "full" && `The cluster's level is ${cluster.level}.`,
    ...(cluster?.members ?? []).map((node) => node.role === "unreachable" && `Node ${node.id} does not answer.`),
    runs && silent && `No act can be sent: ${silent}`,
    status?.archive_error && `The archive has failed with error ${status.archive_error}.`,
    status?.archive_waits && `The archiver cannot write: error ${status.archive_waits}.`,
    status?.hot_tier_waits && `Shared memory takes no new segment: error ${status.hot_tier_waits}.`,
    status && backlog(status) > BACKLOG_PERCENT && `${backlog(status)}% of the hot tier is not archived.`,
    ...Object.entries(status?.tables ?? {}).map(tableAlarm),
    allowanceAlarm(status?.allowances ?? {}),
    status?.snapshot.diverged && "The shadow computed other events than the exchange.",
    status?.agents.nic?.link_down && "The network card has no link.",
    ...Object.entries(status?.lines ?? {}).map(([name, line]) => !line.is_up && `Line ${name.toUpperCase()} of the feed is down.`),
    status?.disk?.full_in_hours != null && status.disk.full_in_hours < DISK_HOURS && `The disk is full in ${timeLeft(status.disk)}.`,
    seen.fault && `The log cannot be read, so tables and record are old: ${seen.fault}`,
    seen.behind_ms > BEHIND_MS && `Tables and record are ${Math.round(seen.behind_ms / 1000)} s old.`,
    ...(seen.symbols ?? []).map((symbol) => symbol.warning && `${symbol.warning}.`),
    seen.unserved_ms > UNSERVED_MS && "The exchange was unavailable for more than 0.01% of a day.",
  ].filter(Boolean);
}
