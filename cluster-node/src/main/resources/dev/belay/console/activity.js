// The page with the running tasks, the activity log and the internal events.
import { activityLog } from './activity-log.js';
import { loaded } from './background.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { isRunning, progress, taskItem } from './tasks.js';
import { item, items, redraw } from './ui.js';
import { plural, time } from './words.js';
/** @import { Page, Task } from './types.js' */

/** @typedef {{offset: number, name: string, at: ?string, event: {type: string, what?: string, who?: string, from?: number, to?: number, why?: string}}} LogEvent */

/** The API filters within a range of the log, so a filter searches the largest one. */
const RANGE = { unfiltered: 50, filtered: 1000 };

let filter = { by: '', text: '' };
let showsEvents = false;
/** The offset after the shown range; null: it follows the log. @type {?number} */
let end = null;

export const needs = () => ({ tasks: 'tasks' });

export function view(/** @type {Page & {tasks: Task[]}} */ { overview, me, tasks, name }) {
  const syncing = overview.vms.filter((vm) => vm.percent !== null);
  const running = tasks.filter(isRunning).length + syncing.length;
  return html`
    ${headline('quiet', running ? '◔' : '–', running ? `${plural(running, 'task')} running` : 'No tasks are running',
    'Tasks, syncs and changes on all nodes.')}
    ${items([
    ...syncing.map((vm) => item(`Copy ${vm.name} to ${vm.secondary}`, 'Sync or live migration', progress(vm.percent ?? 0))),
    ...tasks.filter(isRunning).map((task) => taskItem(task, me)),
  ], '')}
    <h2>Activity log</h2>
    <form class="filters" @submit=${search}>
      <label>VM or server <input name="name" .value=${name} autocapitalize="off"></label>
      <label>User <input name="by" .value=${filter.by} autocapitalize="off"></label>
      <label>Containing <input name="text" .value=${filter.text} placeholder="such as snapshot"></label>
      <button>Filter</button>
      <label class="switch"><input type="checkbox" name="internal" .checked=${showsEvents} @change=${() => { showsEvents = !showsEvents; redraw(); }}> Show internal events</label>
    </form>
    ${showsEvents ? log(name) : activityLog({ name, ...filter })}`;
}

function search(/** @type {SubmitEvent} */ event) {
  event.preventDefault();
  const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
  const [name, by, text] = ['name', 'by', 'text'].map((field) => String(form.get(field)).trim());
  filter = { by, text };
  location.hash = `#/activity/${encodeURIComponent(name)}`;
  show(null);
}

function show(/** @type {?number} */ upTo) {
  end = upTo;
  redraw();
}

function log(/** @type {string} */ name) {
  const max = Math.min(name || filter.by || filter.text ? RANGE.filtered : RANGE.unfiltered, (end ?? Infinity) - 1);
  const query = new URLSearchParams({ max: `${max}`, ...(end ? { from: `${end - max}` } : { latest: 'true' }), ...(name && { name }), ...(filter.by && { by: filter.by }) });
  return loaded(`events?${query}`, (/** @type {{events: LogEvent[], next: number}} */ { events, next }) => {
    // Missing events can carry "next" beyond the range that was asked for.
    const last = (end ?? next) - 1;
    const first = Math.max(1, last - max + 1);
    const found = events.filter(({ event }) => event.type === 'EventsMissing' || `${summary(event)} ${JSON.stringify(event)}`.toLowerCase().includes(filter.text.toLowerCase()));
    return html`<div class="events">${found.toReversed().map(row)}</div>
      <p class="actions"><span class="soft">Showing ${found.length} of the events ${first} to ${last}.</span>
        ${first > 1 ? html`<button @click=${() => show(first)}>Older</button>` : nothing}
        ${end ? html`<button @click=${() => show(null)}>Newest</button>` : nothing}</p>`;
  });
}

const spaced = (/** @type {string} */ type) => type.replace(/\B[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`).replace(/\b(vm|qemu)\b/gi, (word) => word.toUpperCase());

function summary(/** @type {LogEvent['event']} */ { type, what = '', who, from, to, why }) {
  if (type === 'EventsMissing') return `Events ${from} to ${to} are missing. ${why}`;
  return type === 'Asked' ? `${spaced(what)} requested by ${who}` : spaced(type);
}

const row = (/** @type {LogEvent} */ { name, at, event }) => html`<details>
  <summary><time>${at ? time(at) : ''}</time> <b>${name}</b> ${summary(event)}</summary>
  <pre>${JSON.stringify(event, null, 2)}</pre></details>`;
