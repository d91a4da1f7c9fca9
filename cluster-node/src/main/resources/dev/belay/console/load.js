// Load graphs of a VM or server.
import { loaded } from './background.js';
import { html } from './lit-html.js';
import { redraw } from './ui.js';
import { bytes } from './words.js';

/**
 * @typedef {Record<string, number>} Sample
 * @typedef {{title: string, lines: Record<string, string>, format: (value: number) => string, least: number}} Graph
 */

const HEIGHT = 140;
const HOUR = { seconds: 3600, step: 10 };
const DAY = { seconds: 86_400, step: 300 };
const rate = (/** @type {number} */ value) => `${bytes(value)}/s`;

/** @type {Graph[]} */
const GRAPHS = [
  { title: 'CPU', lines: { cpuPercent: 'Busy' }, format: (value) => `${Math.round(value)}%`, least: 100 },
  { title: 'Memory', lines: { memoryBytes: 'In use' }, format: bytes, least: 1024 },
  { title: 'Disk', lines: { diskReadBytes: 'Read', diskWriteBytes: 'Write' }, format: rate, least: 1024 },
  { title: 'Network', lines: { networkInBytes: 'In', networkOutBytes: 'Out' }, format: rate, least: 1024 },
];

const darkMode = matchMedia('(prefers-color-scheme: dark)');
let period = HOUR;

/** @type {(label: string, chosen: typeof HOUR) => unknown} */
const choice = (label, chosen) => html`<button aria-pressed=${period === chosen} @click=${() => { period = chosen; redraw(); }}>${label}</button>`;

/** @param {string} path of the VM or server */
export const load = (path) => html`<h2>Load</h2>
  <p class="actions">${choice('Last hour', HOUR)} ${choice('Last day', DAY)}</p>
  ${loaded(`${path}/load?day=${period === DAY}`, (/** @type {Sample[]} */ samples) => (samples.length
    ? html`<div class="graphs">${GRAPHS.map((graph) => html`<figure>
        <figcaption>${graph.title} <small>${Object.entries(graph.lines).map(([field, label]) => `${graph.format(samples[samples.length - 1][field])} ${label.toLowerCase()}`).join(', ')}</small></figcaption>
        <load-graph .graph=${graph} .samples=${samples}></load-graph></figure>`)}</div>`
    : html`<p class="soft">No load has been measured in this period.</p>`))}`;

export const diskSpace = (/** @type {string} */ server) => loaded(`servers/${server}/load?day=true`, (/** @type {Sample[]} */ samples) => {
  const last = samples.at(-1);
  return last ? html`<meter max=${last.diskTotalBytes} .value=${last.diskTotalBytes - last.diskFreeBytes} aria-label="Disk space used"></meter>
    ${bytes(last.diskFreeBytes)} of ${bytes(last.diskTotalBytes)} free` : 'unknown';
});

customElements.define('load-graph', class extends HTMLElement {
  graph = GRAPHS[0];
  /** @type {Sample[]} */
  #samples = [];
  /** @type {import('uplot') | undefined} */
  #plot;
  #observer = new ResizeObserver(() => this.#plot?.setSize({ width: this.clientWidth, height: HEIGHT }));
  #repaint = () => this.#plot?.redraw(false, true);

  set samples(/** @type {Sample[]} */ samples) {
    if (samples === this.#samples) return;
    this.#samples = samples;
    this.#plot?.setData(this.#data());
  }

  async connectedCallback() {
    /** @type {{default: typeof import('uplot')}} */
    const { default: Plot } = await import(import.meta.resolve('./uPlot.esm.js'));
    if (!this.isConnected || this.#plot) return;
    this.#plot = new Plot(this.#options(), this.#data(), this);
    this.#observer.observe(this);
    darkMode.addEventListener('change', this.#repaint);
  }

  disconnectedCallback() {
    darkMode.removeEventListener('change', this.#repaint);
    this.#observer.disconnect();
    this.#plot?.destroy();
    this.#plot = undefined;
  }

  /** @returns {import('uplot').AlignedData} with a gap wherever nothing was measured */
  #data() {
    /** @type {Sample[]} */
    const points = this.#samples.flatMap((sample, i, all) => (i && sample.at - all[i - 1].at > 3 * period.step ? [{ at: sample.at - 1 }, sample] : [sample]));
    return [points.map((point) => point.at), ...Object.keys(this.graph.lines).map((field) => points.map((point) => point[field] ?? null))];
  }

  /** @returns {import('uplot').Options} */
  #options() {
    const { lines, format, least } = this.graph;
    // A canvas cannot resolve light-dark(), so the style sheet passes the colors in these properties.
    const color = (/** @type {string} */ property) => () => getComputedStyle(this).getPropertyValue(property);
    const axis = { stroke: color('color'), grid: { stroke: color('border-top-color'), width: 1 }, ticks: { show: false } };
    const clock = (/** @type {number} */ at) => new Date(at * 1000).toLocaleTimeString([], { hour: 'numeric', minute: '2-digit' });
    return {
      width: this.clientWidth,
      height: HEIGHT,
      cursor: { y: false, drag: { x: false } },
      scales: {
        x: { range: () => { const now = Math.max(Date.now() / 1000, this.#samples.at(-1)?.at ?? 0); return [now - period.seconds, now]; } },
        y: { range: (_, __, max) => [0, max > least ? 2 ** Math.ceil(Math.log2(max)) : least] },
      },
      axes: [
        { ...axis, size: 24, space: 80, values: (_, ticks) => ticks.map(clock) },
        { ...axis, size: 72, splits: (_, __, ___, max) => [0, max / 2, max], values: (_, ticks) => ticks.map(format) },
      ],
      series: [
        { value: (_, at) => (at === null ? '–' : clock(at)) },
        ...Object.values(lines).map(/** @returns {import('uplot').Series} */ (label, i) => ({
          label, width: 1.5, stroke: color(i ? 'color' : 'outline-color'), dash: i ? [4, 3] : [], value: (_, value) => (value === null ? '–' : format(value)),
        })),
      ],
    };
  }
});
