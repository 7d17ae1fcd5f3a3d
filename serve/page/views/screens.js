// Phone: one part of the page at a time, chosen at the bottom.

import { set } from "../state/store.js";
import { html } from "../vendor/htm-preact.js";
import { memo } from "./parts.js";

export const Screens = memo(({ kind, screen, orders }) => {
  const open = [...orders.values()].filter((order) => order.open).length;
  const names = kind === "trading"
    ? [["trade", "Trade"], ["chart", "Chart"], ["orders", `Orders${open ? ` ${open}` : ""}`], ["account", "Account"]]
    : [["trade", "Book"], ["chart", "Chart"], ...(kind === "login" ? [["account", "Log in"]] : [])];
  return html`<nav class="screens" aria-label="Parts of the page">
    ${names.map(([name, text]) => html`<button aria-current=${name === screen ? "page" : undefined}
      onClick=${() => set({ screen: name })}>${text}</button>`)}
    ${kind !== "trading" && html`<button onClick=${() => set({ panel: "help" })}>Settings</button>`}
  </nav>`;
});
