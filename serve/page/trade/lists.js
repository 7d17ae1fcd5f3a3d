// Own executions and done orders, newest first. The stream adds new rows. Older rows come page by page: those of today,
// then those of earlier days.
//
// A list is {rows, next, past, state, most, incomplete}. `next`: query of the next page, null behind the last one. `past`: the pages
// are those of earlier days. `state`: "", "loading" or "failed". `most`: with more rows the list begins again.
// `incomplete`: the time before which the server lacks rows of today, if any.

import { read } from "../net/rest.js";
import { get, NO_ROWS, set } from "../state/store.js";
import { sortable } from "../state/times.js";

const PAGE = 1000; // the server's largest
const LIVE_MAX = 2000; // rows that the stream may add to those that were loaded: a busy account must not fill the memory

const KINDS = {
  executions: { route: "/v1/executions?", field: "executions", time: "time", id: (row) => `${row.match} ${row.order_id}` },
  done: { route: "/v1/orders?status=done&", field: "orders", time: "created", id: (row) => row.id },
};
const turns = { executions: 0, done: 0 }; // an answer for a list that has begun again is dropped

const change = (name, parts) => set({ [name]: { ...get()[name], ...parts } });

/** Empties a list. Its first page is the next one. */
export function restart(name) {
  turns[name] += 1;
  set({ [name]: NO_ROWS });
}

/** Adds rows; returns those that were not there. Each gets a `key`, and an `order` that sorts like its time. */
function merge(name, rows) {
  const { id, time } = KINDS[name];
  const known = new Set(get()[name].rows.map((row) => row.key));
  const added = rows.filter((row) => !known.has(id(row))).map((row) => ({ ...row, key: id(row), order: sortable(row[time]) }));
  const newest = (a, b) => (a.order < b.order ? 1 : a.order > b.order ? -1 : b.match - a.match || 0);
  const busted = new Map(rows.filter((row) => row.busted).map((row) => [id(row), row])); // the only change that a row can have
  const old = get()[name].rows.map((row) => (busted.has(row.key) ? { ...row, ...busted.get(row.key) } : row));
  if (added.length || busted.size) change(name, { rows: [...added, ...old].sort(newest) });
  return added;
}

/** Adds rows of the stream; returns those that are new. */
export function addRows(name, rows) {
  const { rows: before, most } = get()[name];
  if (before.length > most + LIVE_MAX) {
    restart(name);
    loadOlder(name);
  }
  return merge(name, rows);
}

/** Loads the next page. Behind today's last page it begins with the earlier days. */
export async function loadOlder(name) {
  const { route, field, time } = KINDS[name];
  const { rows, next, past, state } = get()[name];
  if (state === "loading" || (next == null && past)) return;
  const earlier = `&start=1970-01-01T00:00:00Z${rows.length ? `&end=${rows.at(-1)[time]}` : ""}`;
  const query = next ?? earlier;
  const turn = turns[name];
  change(name, { state: "loading" });
  const answer = await read(`${route}limit=${PAGE}${query}`).catch(() => null);
  if (turn !== turns[name]) return;
  if (!answer) return change(name, { state: "failed" });
  merge(name, answer[field]);
  const following = answer.next ? `${query.replace(/&cursor=.*/, "")}&cursor=${encodeURIComponent(answer.next)}` : null;
  const incomplete = answer.incomplete_before ?? get()[name].incomplete;
  change(name, { next: following, past: past || next == null, state: "", most: get()[name].rows.length, incomplete });
}
