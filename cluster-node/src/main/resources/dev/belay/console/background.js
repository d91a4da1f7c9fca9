// Data that is costly or waits for every server. A page is drawn without it, and asks for it less often.
import { get } from './cluster.js';
import { html } from './lit-html.js';
import { redraw, refusal } from './ui.js';
/** @import { Problem } from './types.js' */

const REFRESH_MS = 10_000;

/** @type {Map<string, {value?: any, problem?: Problem, askedAt: number, isPending: boolean}>} */
const cache = new Map();

function entry(/** @type {string} */ path, refreshMs = REFRESH_MS) {
  const known = cache.get(path) ?? { askedAt: 0, isPending: false };
  cache.set(path, known);
  if (!known.isPending && Date.now() - known.askedAt > refreshMs) {
    Object.assign(known, { askedAt: Date.now(), isPending: true });
    get(path)
      .then((value) => ({ value, problem: undefined }), (problem) => ({ problem: problem.status ? problem : undefined }))
      .then((result) => {
        Object.assign(known, result, { isPending: false });
        redraw();
      });
  }
  return known;
}

/** Returns the latest answer for a path below api/v1, if there is one yet. */
export const latest = (/** @type {string} */ path, refreshMs = REFRESH_MS) => entry(path, refreshMs).value;

/** @type {<T>(path: string, view: (value: T) => unknown, refreshMs?: number) => unknown} */
export const loaded = (path, view, refreshMs) => {
  const { value, problem } = entry(path, refreshMs);
  return problem ? refusal(problem) : value ? view(value) : html`<p class="soft">Loading…</p>`;
};

/** Has the next drawing ask for everything again. */
export const refresh = () => cache.forEach((known) => { known.askedAt = 0; });

export const forget = () => cache.clear();
