// Requests to /v1. An answer other than 2xx, or none at all, is a Problem; the caller decides what it means.

import { learnClock } from "../state/times.js";
import { sign } from "./sign.js";

const PATIENCE_MS = 8000; // the server answers within 1 s, or says that it does not know
/** So long after it was signed, a request may still be carried out: the server takes a signature for 30 s, by a clock that is known roughly. */
export const ARRIVES_MS = 36_000;

/** Where a route is for this page, which a proxy may serve under a path prefix. Signatures cover the route alone. */
export const located = (target) => new URL(`.${target}`, location.href);

/** A refused or lost request. `status` 0: no answer came, so nobody knows what happened. */
export class Problem extends Error {
  constructor(status, code, detail) {
    super(detail);
    this.status = status;
    this.code = code;
  }

  /** True when the request may have been carried out all the same. */
  get unknown() {
    return this.status === 0 || this.code === "outcome_unknown" || (this.status >= 500 && !this.code);
  }
}

/** Sends a request, signed if there is a key, and returns its JSON. `more`: further headers. */
export async function request(method, target, content, more = {}) {
  const body = content === undefined ? "" : JSON.stringify(content);
  const headers = body ? { "Content-Type": "application/json", ...more } : { ...more };
  const signed = await sign(method, target, body);
  if (signed) {
    headers["X-Rialto-Key"] = signed.key;
    headers["X-Rialto-Timestamp"] = signed.timestamp;
    headers["X-Rialto-Signature"] = signed.signature;
  }
  let answer, text;
  try {
    const signal = AbortSignal.timeout(PATIENCE_MS);
    answer = await fetch(located(target), { method, headers, body: body || undefined, signal, cache: "no-store" });
    text = await answer.text();
  } catch {
    throw new Problem(0, "no_answer", "The exchange's server does not answer.");
  }
  learnClock(answer.headers.get("date"));
  let result = {};
  try {
    result = JSON.parse(text);
  } catch {
    if (answer.ok) throw new Problem(0, "no_answer", "The answer cannot be read.");
  }
  if (answer.ok) return result;
  throw new Problem(answer.status, result.code ?? "", result.detail ?? result.message ?? `The server answered ${answer.status}.`);
}

export const read = (target) => request("GET", target);
