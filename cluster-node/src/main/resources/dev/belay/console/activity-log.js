// The activity log: one sentence for each operation, with its user and result.
import { loaded } from './background.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { given } from './orders.js';
import { redraw } from './ui.js';
import { time } from './words.js';

/** @typedef {{id: number, at: string, user: ?string, subject: string, name: string, text: string, result: string, detail: string}} Entry */

const PAGE_SIZE = 50;
const REFRESH_MS = 2000;

/** @type {Record<string, string[]>} */
const RESULTS = { RUNNING: ['quiet', '◔', 'running'], DONE: ['good', '✓', 'done'], FAILED: ['bad', '✕', 'failed'], CANCELED: ['quiet', '–', 'canceled'] };

/** Where the shown page of a filter begins. */
let position = { filter: '', before: '' };

/** @param {{name?: string, by?: string, text?: string}} filter */
export function activityLog(filter) {
  const key = JSON.stringify(filter);
  const before = position.filter === key ? position.before : '';
  const show = (/** @type {string} */ id) => () => {
    position = { filter: key, before: id };
    redraw();
  };
  const query = new URLSearchParams(given({ ...filter, before, max: `${PAGE_SIZE}` }));
  return loaded(`activity?${query}`, (/** @type {{entries: Entry[], complete: boolean}} */ { entries, complete }) => {
    if (!complete) return html`<p class="soft">Reading the cluster log…</p>`;
    return html`${entries.length ? html`<div class="sheet" role="region" aria-label="Activity log" tabindex="0"><table id="log">
        <thead><tr>${['Time', 'Operation', 'User', 'Result'].map((label) => html`<th scope="col">${label}</th>`)}</tr></thead>
        <tbody>${entries.map(row)}</tbody></table></div>` : html`<p class="soft">No matching activity.</p>`}
      <p class="actions">${entries.length === PAGE_SIZE ? html`<button @click=${show(`${entries[PAGE_SIZE - 1].id}`)}>Older</button>` : nothing}
        ${before ? html`<button @click=${show('')}>Newest</button>` : nothing}</p>`;
  }, REFRESH_MS);
}

function row(/** @type {Entry} */ { at, user, text, result, detail }) {
  const [tone, sign, word] = RESULTS[result];
  return html`<tr><td><time datetime=${at}>${time(at)}</time></td>
    <td class="name">${text}${detail ? html`<br><small>${explain(detail)}</small>` : nothing}</td>
    <td>${user ?? html`<span class="soft">Belay</span>`}</td>
    <td class=${tone}><span class="sign" aria-hidden="true">${sign}</span> ${word}</td></tr>`;
}
