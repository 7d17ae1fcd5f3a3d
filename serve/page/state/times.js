// Times of the venue's wall clock, 24 hours. The server sends UTC; the venue's zone comes from /v1/hours.

let zone = "UTC";
let shift = 0; // ms that a zone such as "UTC+05:30" is ahead: browsers know zones by their names only
let formats = make();
const offsets = new Map();

function make() {
  const format = (options) => new Intl.DateTimeFormat("en-GB", { timeZone: shift ? "UTC" : zone, hourCycle: "h23", ...options });
  const clock = { hour: "2-digit", minute: "2-digit", second: "2-digit" };
  return {
    clock: format(clock),
    minutes: format({ hour: "2-digit", minute: "2-digit" }),
    day: format({ weekday: "short", day: "numeric", month: "short" }),
    all: format({ ...clock, year: "numeric", month: "numeric", day: "numeric" }),
  };
}

/** Takes the venue's zone; one that this browser does not know leaves UTC. */
export function setZone(name) {
  if (!name || name === zone) return;
  const before = [zone, shift];
  const [, sign, hours, minutes] = /^UTC([+-])(\d\d):(\d\d)$/.exec(name) ?? [];
  [zone, shift] = [name, sign ? Number(`${sign}60000`) * (hours * 60 + Number(minutes)) : 0];
  try {
    formats = make();
    offsets.clear();
  } catch {
    [zone, shift] = before;
  }
}

/** "America/New_York" -> "New York" */
export const city = () => zone.split("/").pop().replaceAll("_", " ");

const date = (at) => new Date(new Date(at).getTime() + shift);
/** 14:31:52 */
export const clock = (at) => (at ? formats.clock.format(date(at)) : "");
/** 14:31:51.9 */
export const tenths = (at) => (at ? `${clock(at)}.${Math.floor(date(at).getUTCMilliseconds() / 100)}` : "");
/** "12:00", or "12:00:30" if it has seconds. */
export const shortClock = (at) => clock(at).replace(/:00$/, "");
/** An hour of the venue as 16:00, from "16:00:00" or a full time. */
export const hour = (text) => (text.includes("T") ? formats.minutes.format(date(text)) : text.slice(0, 5));
/** Fri 18 Dec */
export const day = (at) => formats.day.format(date(at)).replace(",", "");

/** 14:31:52, and on another date than today's "Fri 18 Dec 14:31:52". */
export const dated = (at) => (day(at) === day(serverNow()) ? clock(at) : `${day(at)} ${clock(at)}`);

/** A delay of so many seconds: "15 min", "90 s". */
export const span = (seconds) => (seconds % 60 ? `${seconds} s` : `${seconds / 60} min`);

/** A text that sorts like the time: fractions have 0 to 9 digits, and "Z" would stand above them. */
export const sortable = (at) => at.replace(/Z$/, "");

/** Seconds whose UTC reading is the venue's wall clock: what the chart's time axis needs. */
export function wallSeconds(at) {
  const seconds = Math.floor(date(at).getTime() / 1000);
  const hour = Math.floor(seconds / 3600);
  if (!offsets.has(hour)) {
    const part = Object.fromEntries(formats.all.formatToParts(hour * 3600_000).map((p) => [p.type, Number(p.value)]));
    const wall = Date.UTC(part.year, part.month - 1, part.day, part.hour, part.minute, part.second) / 1000;
    offsets.set(hour, wall - hour * 3600);
  }
  return seconds + offsets.get(hour);
}

// The server's clock against this machine's: signatures are valid for 30 s only, and clocks of desks are often wrong.
let ahead = 0;

/** Learns the server's time from an answer's Date header, which counts whole seconds. */
export function learnClock(header) {
  const at = Date.parse(header ?? "");
  if (Number.isNaN(at)) return;
  const now = Date.now() + ahead;
  if (now < at || now >= at + 1500) ahead = at + 500 - Date.now();
}

/** The server's time in ms. */
export const serverNow = () => Date.now() + ahead;
