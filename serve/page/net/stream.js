// The WebSocket /v1/stream: stays connected, says again what is subscribed, notices silence. Knows nothing of what the
// messages mean.

import { located } from "./rest.js";

const SILENCE_MS = 3000; // the status channel speaks each second
const WAITS_MS = [500, 1000, 2000, 5000]; // before each new attempt; the last one repeats
const REPEAT_MS = 1000; // before what was refused is asked for again

export class Stream {
  /**
   * `onMessage(message)` gets each message, `onOpen()` a new connection before anything is subscribed on it (it may be
   * async), `onLost(wait, silence)` its end: ms until the next attempt, and since the last message.
   */
  constructor({ onMessage, onOpen, onLost }) {
    this.on = { onMessage, onOpen, onLost };
    this.wanted = new Map(); // channel name -> the message that subscribes it
    this.ready = false;
    this.attempt = 0;
    this.noteMessage();
    this.socket = null;
    setInterval(() => this.watch(), 250);
    addEventListener("online", () => this.again());
    this.open();
  }

  open() {
    clearTimeout(this.timer);
    const address = located("/v1/stream");
    address.protocol = address.protocol.replace("http", "ws");
    const socket = new WebSocket(address);
    this.socket = socket;
    this.noteMessage(); // the time to connect counts as silence, too
    socket.onopen = async () => {
      await this.on.onOpen();
      if (socket !== this.socket) return;
      this.ready = true;
      this.sendWanted();
    };
    socket.onmessage = (event) => {
      this.watch(); // what comes behind a long silence may be old
      if (socket !== this.socket) return;
      this.noteMessage();
      this.attempt = 0;
      this.on.onMessage(JSON.parse(event.data));
    };
    socket.onclose = () => socket === this.socket && this.lost();
  }

  noteMessage() {
    this.heard = { steady: performance.now(), wall: Date.now() };
  }

  /** Ms since the last message. The steady clock may stand still while the computer sleeps; the other can be set. */
  silence() {
    return Math.max(performance.now() - this.heard.steady, Date.now() - this.heard.wall);
  }

  /** Silence is a lost connection, whatever the browser thinks of it. */
  watch() {
    if (this.socket && this.silence() > SILENCE_MS) this.lost();
  }

  lost() {
    const socket = this.socket;
    this.socket = null;
    this.ready = false;
    socket?.close();
    const wait = WAITS_MS[Math.min(this.attempt, WAITS_MS.length - 1)];
    this.attempt += 1;
    this.timer = setTimeout(() => this.open(), wait);
    this.on.onLost(wait, this.silence());
  }

  /** Tries at once when a lost connection may be there again. */
  again() {
    if (!this.socket) this.open();
  }

  send(message) {
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify(message));
  }

  sendWanted() {
    for (const message of this.wanted.values()) this.send(message);
  }

  /** Subscribes everything again soon: the server refused something for now, and does not say what. */
  repeat() {
    clearTimeout(this.repeating);
    this.repeating = setTimeout(() => this.ready && this.sendWanted(), REPEAT_MS);
  }

  /** Wants a channel from now on, also after a new connection. `name` is the caller's; a name has one subscription. */
  subscribe(name, channel) {
    this.unsubscribe(name);
    const message = { op: "subscribe", ...channel };
    this.wanted.set(name, message);
    if (this.ready) this.send(message);
  }

  unsubscribe(name) {
    const message = this.wanted.get(name);
    if (!message) return;
    this.wanted.delete(name);
    if (this.ready) this.send({ ...message, op: "unsubscribe" });
  }

  /** Asks for a channel from its beginning: something was missed. */
  renew(name) {
    const { op, ...channel } = this.wanted.get(name) ?? {};
    if (op) this.subscribe(name, channel);
  }
}
