// The way to the exchange. The service makes the bytes of a request, this tab signs them, and the service sends them to
// the admin port. A signature that the port accepts brings a pass, with which the state is read once a second.

import { request } from "../net/rest.js";
import { get, set } from "../state/store.js";
import { setZone } from "../state/times.js";

const STATE_MS = 1000;
const NODES_MS = 2000;
const RENEW_MS = 5000;
const PKCS8 = "302e020100300506032b657004220420"; // what stands before the 32 bytes of an Ed25519 key: RFC 8410, section 7

let key = null; // CryptoKey, which the browser does not give out again
let operator = "";
let pass = "";

const hex = (bytes) => Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
const unhex = (text) => Uint8Array.from(text.match(/../g), (pair) => parseInt(pair, 16));
const sign = (text) => crypto.subtle.sign("Ed25519", key, unhex(text));
const ask = (method, target, content) => request(method, target, content, pass ? { Authorization: `Bearer ${pass}` } : {});

/** The id of a new act. The exchange makes one act of all that come with it. */
export const newId = () => hex(crypto.getRandomValues(new Uint8Array(8)));

async function relay(wish) {
  const { bytes, ticket } = await ask("POST", "/v1/prepare", { operator, ...wish }).catch((problem) => {
    throw Object.assign(new Error(problem.message), { status: problem.status }); // nothing was sent, so nothing is unknown
  });
  return ask("POST", "/v1/send", { ticket, signature: hex(await sign(bytes)) });
}

/** A list of the port, page by page. */
async function list(wish) {
  const all = [];
  let cursor = 0;
  do {
    const { rows, next } = await relay({ ...wish, cursor });
    all.push(...rows);
    cursor = next;
  } while (cursor);
  return all;
}

/** Sends {deed, why, id}, and returns the answer. */
export async function act(wish) {
  if (wish.deed.act === "show") return { limits: await list(wish) };
  const answer = await relay(wish);
  set({ silent: "" });
  return answer;
}

/** Rows {asset, free, held} of an account, from the exchange itself. */
export const balancesOf = async (account) => (await list({ id: newId(), deed: { act: "show", account } })).filter((row) => row.asset);

/** The matches that the bust with this request number would take back, and their sums. */
export const matchesOf = (number) => ask("GET", `/v1/matches?request=${number}`);

async function prove() {
  const answer = await relay({});
  pass = answer.pass;
  set({ me: { operator, second: answer.two_people, may: answer.may }, silent: "" });
}

/** Asks where the sessions have logged in from, while their table is shown. Without an answer it shows no address. */
export async function askWho() {
  const rows = get().tab === "user" ? await list({ list: "sessions" }).catch(() => []) : [];
  set({ who: new Map(rows.map((row) => [row.user, row])) });
}

/** Asks each node of a cluster for its role and its alarms. */
async function askNodes() {
  if (get().me && get().seen?.node) set({ nodes: await list({ list: "nodes" }).catch(() => null) });
}

/** Reads the state now. */
export async function refresh() {
  try {
    const { actsWanted, tab, draft } = get();
    const seen = await ask("GET", `/v1/state?acts=${actsWanted}&accounts=${[tab, draft.kind].includes("account")}`);
    setZone(seen.status?.hours?.zone);
    set({ seen, lost: "" });
  } catch (problem) {
    set({ lost: problem.message });
    throw problem;
  }
}

async function repeat(pause, work) {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, pause));
    await work();
  }
}

/** A key that the exchange no longer takes ends the visit. Silence does not: the state is wanted most then. */
const renew = () => prove().then(askWho, ({ status, message }) => set(status === 403 ? { me: null, loginError: message } : { silent: message }));

let started = false;

export async function signIn(name, text) {
  try {
    if (!globalThis.crypto?.subtle) throw new Error("This browser signs acts on HTTPS pages only.");
    // The whole key file may have been pasted, and the field drops its line break.
    const [, secret] = /^([0-9a-f]{64})(\s*venue .*)?$/i.exec(text) ?? [];
    if (!secret) throw new Error("A key has 64 hexadecimal digits. Copy it again.");
    key = await crypto.subtle.importKey("pkcs8", unhex(PKCS8 + secret), "Ed25519", false, ["sign"]).catch(() => {
      throw new Error("This browser cannot sign with Ed25519. Use a newer one.");
    });
    operator = name;
    await prove();
    await refresh();
  } catch (problem) {
    return set({ me: null, loginError: problem.message });
  }
  askNodes();
  if (started) return;
  started = true;
  repeat(RENEW_MS, () => get().me && renew());
  repeat(NODES_MS, askNodes);
  // A service that was started again knows no earlier pass.
  repeat(STATE_MS, () => get().me && refresh().catch((problem) => problem.status === 401 && renew()));
}

/** Nothing of a visit is stored, so a reload forgets key, pass and state. */
export const signOut = () => location.reload();
