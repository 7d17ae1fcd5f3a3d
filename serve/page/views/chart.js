// Candles with volume, own open orders as lines. The library draws on a canvas; a text says the same for screen readers.

import { loadEarlier, showCandles } from "../market/candles.js";
import { decimal, shares, UNIT } from "../state/numbers.js";
import { onTheme } from "../state/settings.js";
import { day, wallSeconds } from "../state/times.js";
import { ownLevels } from "../trade/own.js";
import { takeBest } from "../trade/send.js";
import { html, useEffect, useRef, useState } from "../vendor/htm-preact.js";
import { Choice, Delay, memo } from "./parts.js";

const LENGTHS = ["1s", "1m", "5m", "15m", "1h", "1d"].map((length) => [length, length]);
const FREE_ON_THE_RIGHT = 0.15;
const EARLY = 30; // earlier candles are loaded when the view is this near to the oldest one
const BAR_PX = 7.5; // 64 candles beside the free space at 1440 px

/** The page's colours as the browser resolves them, for the canvas. */
function colours(element) {
  const probe = element.appendChild(document.createElement("i"));
  const read = (name) => {
    probe.className = `colour-${name}`;
    return getComputedStyle(probe).color;
  };
  const names = ["background", "text", "quiet", "line", "buy", "sell", "on-buy", "on-sell", "volume"];
  const found = Object.fromEntries(names.map((name) => [name, read(name)]));
  probe.remove();
  return found;
}

/** The library's chart with the page's manners. Created once; `paint` gives it the colours of now. */
async function create(element) {
  const { createChart, CandlestickSeries, HistogramSeries, LineStyle } = await import("../vendor/lightweight-charts.js");
  const chart = createChart(element, {
    autoSize: true,
    layout: { attributionLogo: false, fontSize: 12, fontFamily: getComputedStyle(element).fontFamily, panes: { enableResize: false } },
    grid: { vertLines: { visible: false } },
    rightPriceScale: { borderVisible: false, scaleMargins: { top: 0.06, bottom: 0.06 }, minimumWidth: 62 },
    timeScale: { timeVisible: true, secondsVisible: false, fixLeftEdge: true },
    localization: { locale: "en-GB" },
    handleScale: { axisPressedMouseMove: { price: false } },
  });
  const candles = chart.addSeries(CandlestickSeries, { priceLineStyle: LineStyle.Dotted });
  const volume = chart.addSeries(HistogramSeries, { priceFormat: { type: "volume" }, priceLineVisible: false, lastValueVisible: false }, 1);
  volume.priceScale().applyOptions({ scaleMargins: { top: 0.15, bottom: 0 } });
  chart.panes()[0].setStretchFactor(6);
  chart.panes()[1].setStretchFactor(1);
  const own = new Map(); // price and side -> line
  let colour;

  return {
    chart,
    candles,
    paint() {
      colour = colours(element);
      const { background, text, quiet, line, buy, sell } = colour;
      chart.applyOptions({
        layout: { background: { color: background }, textColor: quiet, panes: { separatorColor: line, separatorHoverColor: line } },
        grid: { horzLines: { color: line } },
        timeScale: { borderColor: line },
        crosshair: { vertLine: { color: quiet, labelBackgroundColor: quiet }, horzLine: { color: quiet, labelBackgroundColor: quiet } },
      });
      // A rising candle is hollow: colour is never alone.
      candles.applyOptions({
        upColor: background, downColor: sell, borderUpColor: buy, borderDownColor: sell, wickUpColor: buy, wickDownColor: sell,
        priceLineColor: text,
      });
      volume.applyOptions({ color: colour.volume });
      for (const line of own.values()) candles.removePriceLine(line);
      own.clear();
    },
    setSymbol({ places, ticks }) {
      const minMove = Math.min(...ticks.map((range) => range.tick)) / UNIT;
      candles.applyOptions({ priceFormat: { type: "price", precision: places, minMove } });
    },
    /** All candles, or only the newest when nothing else changed. `stays`: the view keeps its candles. */
    setCandles(all, whole, stays) {
      // When clocks are set back, an hour comes twice. The library takes rising times only.
      let latest = 0;
      const list = all.filter(({ start }) => wallSeconds(start) > latest && (latest = wallSeconds(start)));
      const bar = ({ start, open, high, low, close }) =>
        ({ time: wallSeconds(start), open: open / UNIT, high: high / UNIT, low: low / UNIT, close: close / UNIT });
      const pillar = ({ start, volume: value }) => ({ time: wallSeconds(start), value });
      if (whole) {
        candles.setData(list.map(bar));
        volume.setData(list.map(pillar));
        if (!stays) this.fit(list.length);
      } else if (list.length) {
        candles.update(bar(list.at(-1)));
        volume.update(pillar(list.at(-1)));
        // The library moves on with each candle; while there is room for all of them, they stay.
        if (!this.fills(list.length)) this.fit(list.length);
      }
    },
    /** True if so many candles leave no room for more. */
    fills: (count) => count >= (chart.timeScale().width() / BAR_PX) * (1 - FREE_ON_THE_RIGHT),
    /** The newest candles as wide as the design has them; a few begin on the left. */
    fit(count) {
      const room = chart.timeScale().width() / BAR_PX;
      const to = Math.max(count - 1 + room * FREE_ON_THE_RIGHT, room - 1);
      if (room) chart.timeScale().setVisibleLogicalRange({ from: to - room + 1, to });
    },
    /** Lines of own orders: [{side, price, open}]. */
    setOrders(levels) {
      const wanted = new Map(levels.map((level) => [`${level.side} ${level.price}`, level]));
      for (const [key, line] of own) {
        if (wanted.has(key)) continue;
        candles.removePriceLine(line);
        own.delete(key);
      }
      for (const [key, { side, price, open, atMost }] of wanted) {
        const options = {
          price: price / UNIT, title: `${side === "buy" ? "Buy" : "Sell"} ${atMost ? "≤" : ""}${shares(open)}`, color: colour[side],
          lineWidth: 1, lineStyle: LineStyle.Dashed, axisLabelColor: colour[side], axisLabelTextColor: colour[`on-${side}`],
        };
        if (own.has(key)) own.get(key).applyOptions(options);
        else own.set(key, candles.createPriceLine(options));
      }
    },
  };
}

const Value = ({ name, text }) => html`<span>${name} <b>${text}</b></span>`;

export const Chart = memo(({ candles, resolution, spec, orders, last, old, book, screen, delay }) => {
  const element = useRef();
  const made = useRef();
  const drawn = useRef({});
  const [ready, setReady] = useState(false);
  const [painted, setPainted] = useState(0);
  const [nearOldest, setNearOldest] = useState(false);
  const [pointed, setPointed] = useState(null);

  useEffect(() => {
    create(element.current).then((chart) => {
      made.current = chart;
      chart.chart.subscribeCrosshairMove(({ time }) => setPointed(time ?? null));
      chart.chart.timeScale().subscribeVisibleLogicalRangeChange((range) => setNearOldest(range?.from < EARLY));
      setReady(true);
    });
    return onTheme(() => setPainted((count) => count + 1));
  }, []);
  useEffect(() => {
    if (!ready || !spec) return;
    made.current.paint();
    made.current.setSymbol(spec);
    made.current.setOrders(ownLevels(orders, spec.symbol));
  }, [ready, spec, old, painted]);
  useEffect(() => {
    if (ready && spec) made.current.setOrders(ownLevels(orders, spec.symbol));
  }, [ready, spec, orders]);
  useEffect(() => {
    if (!ready) return;
    made.current.chart.applyOptions({ timeScale: { secondsVisible: resolution === "1s" } });
    // On phones the chart gets its size when it is opened.
    if (screen === "chart") requestAnimationFrame(() => requestAnimationFrame(() => made.current.fit(drawn.current.list?.length ?? 0)));
  }, [ready, resolution, screen]);
  useEffect(() => {
    if (!ready) return;
    const { list, key } = candles;
    const before = drawn.current;
    const grown = list.length - (before.list?.length ?? 0);
    const whole = before.key !== key || grown < 0 || grown > 1 || list[0] !== before.list[0];
    const stays = before.key === key && before.known && made.current.fills(before.list.length);
    if (list !== before.list) made.current.setCandles(list, whole, stays);
    drawn.current = candles;
  }, [ready, candles]);
  useEffect(() => {
    if (!ready || candles.earlier !== "some") return;
    // The library knows its new range in the next frame.
    const frame = requestAnimationFrame(() => {
      const range = made.current.chart.timeScale().getVisibleLogicalRange();
      if (!candles.list.length || range?.from < EARLY) loadEarlier();
    });
    return () => cancelAnimationFrame(frame);
  }, [ready, nearOldest, candles.earlier, candles.list[0]]);

  const { list } = candles;
  const shown = (pointed && list.find((candle) => wallSeconds(candle.start) === pointed)) || list.at(-1);
  const show = (price) => decimal(price, spec?.places);
  const text = spec && list.length
    ? `${spec.symbol}: last ${show(last ?? list.at(-1).close)}, high ${show(Math.max(...list.map((c) => c.high)))}, low ${show(Math.min(...list.map((c) => c.low)))}, change ${show(list.at(-1).close - list[0].open)} in the chart, which begins on ${day(list[0].start)}.`
    : "";
  return html`<section class="chart" aria-busy=${String(!candles.known)} aria-label="Chart of ${spec?.symbol ?? ""}">
    <div class="bar">
      <${Choice} label="Length of a candle" kind="quiet" value=${resolution} options=${LENGTHS} onChoose=${showCandles} />
      <a class="credit narrow" href="https://www.tradingview.com/" target="_blank" rel="noopener noreferrer">Chart by TradingView</a>
      ${shown && html`<p class="values"><${Value} name="Open" text=${show(shown.open)} /><${Value} name="High" text=${show(shown.high)} />
        <${Value} name="Low" text=${show(shown.low)} /><${Value} name="Close" text=${show(shown.close)} /><${Value} name="Volume" text=${shares(shown.volume)} /></p>`}
    </div>
    <p class="notes"><${Delay} delay=${delay} /> ${candles.earlier === "failed" && "Earlier candles cannot be loaded now."}</p>
    <div class="canvas" role="img" aria-label=${text} ref=${element}></div>
    ${spec && candles.known && !list.length && html`<p class="nothing">No trades of ${spec.symbol} yet today.</p>`}
    <div class="quick narrow">
      <${Delay} delay=${delay} />
      <button class="buy" onClick=${() => takeBest(true)}><b>Buy</b><span>best seller ${show(book?.asks[0]?.price)}</span></button>
      <button class="sell" onClick=${() => takeBest(false)}><b>Sell</b><span>best buyer ${show(book?.bids[0]?.price)}</span></button>
    </div>
  </section>`;
});
