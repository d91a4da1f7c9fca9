// The page that lists and downloads the files in a backup or snapshot.
import { latest, loaded } from './background.js';
import { get } from './cluster.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { currentTasks } from './tasks.js';
import { item, items, redraw, refusal } from './ui.js';
import { bytes, time } from './words.js';
/** @import { Page, Problem, Task } from './types.js' */

/**
 * @typedef {{name: string, type: string, bytes: number, modified: string, problem: ?string, detail: string}} Entry
 * @typedef {{starting?: boolean, entries: Entry[], next: ?string}} Listing
 * @typedef {{vm: string, vmId: string, backup: string, path: string, after: string}} Place
 */

/** A backup does not change, and a page that kept asking would keep its rescue guest running. */
const OPEN_REFRESH_MS = 24 * 3600 * 1000;
const STARTING_REFRESH_MS = 500;

/** @type {Record<string, string>} */
const NOT_OPENED = { LINK: 'A link, which is not followed', OTHER: 'A device, pipe or socket', UNREADABLE: 'Its entry is damaged' };

/** The download that waits for the backup to open, or has failed. @type {?{hash: string, problem?: Problem}} */
let pending = null;

export const needs = () => ({ tasks: 'tasks' });

export const filesLink = (/** @type {Place} */ { vm, ...rest }) => `#/files/${vm}/${new URLSearchParams(rest)}`;

/** @type {(place: Place, action: string, extra?: Record<string, string>) => string} */
const apiPath = ({ vm, vmId, backup, path }, action, extra) =>
  `vms/${encodeURIComponent(vm)}/backups/${encodeURIComponent(backup)}/${action}?${new URLSearchParams({ vmId, path, ...extra })}`;

/** @param {Page & {tasks: Task[], tab: string}} page */
export function view({ me, name, tab, tasks }) {
  const place = { vmId: '', backup: '', path: '', after: '', ...Object.fromEntries(new URLSearchParams(tab)), vm: name };
  const path = apiPath(place, 'files', place.after ? { after: place.after } : {});
  const isStarting = /** @type {Listing | undefined} */ (latest(path, OPEN_REFRESH_MS))?.starting;
  const own = pending?.hash === location.hash ? pending : null;
  return html`${headline('quiet', '≡', `Files of ${name}`, `In ${place.backup.replace(/.*\//, '')}. Each download is recorded in the activity log.`)}
    ${currentTasks(tasks.filter((task) => task.vm === name && task.operation === 'downloadBackupFile'), me)}
    <section id="files"><h2>${breadcrumbs(place)}</h2>
      ${isSecureContext ? nothing : html`<p class="soft">Without HTTPS, your browser may hold a download back until you choose Keep.</p>`}
      ${own ? (own.problem ? refusal(own.problem) : html`<p class="soft">Opening the backup…</p>`) : nothing}
      ${loaded(path, (/** @type {Listing} */ listing) => entries(place, listing), isStarting ? STARTING_REFRESH_MS : OPEN_REFRESH_MS)}</section>`;
}

function breadcrumbs(/** @type {Place} */ place) {
  const names = place.path.split('/').filter(Boolean);
  return html`<a href=${filesLink({ ...place, path: '', after: '' })}>Volumes</a>${names.map((name, index) =>
    html` / <a href=${filesLink({ ...place, path: names.slice(0, index + 1).join('/'), after: '' })}>${name}</a>`)}`;
}

/** @type {(place: Place, listing: Listing) => unknown} */
function entries(place, { starting, entries: unsorted, next }) {
  if (starting) return html`<p class="soft">Opening the backup…</p>`;
  const sorted = [...unsorted].sort((a, b) => Number(b.type === 'DIRECTORY') - Number(a.type === 'DIRECTORY') || a.name.localeCompare(b.name));
  return html`${next || place.after ? html`<p class="soft">This directory is large, so each page is sorted by itself.</p>` : nothing}
    ${items(sorted.map((entry) => row({ ...place, path: `${place.path}/${entry.name}`, after: '' }, entry)), 'The directory is empty.')}
    ${next ? html`<p class="actions"><a class="button" href=${filesLink({ ...place, after: next })}>Next page</a></p>` : nothing}`;
}

/** @type {(place: Place, entry: Entry) => unknown} */
function row(place, entry) {
  if (entry.type === 'FILE') return item(entry.name, `${bytes(entry.bytes)}, ${time(entry.modified)}`, downloadButton('Download', place, entry));
  if (entry.type !== 'DIRECTORY') return item(entry.name, `${entry.problem ?? NOT_OPENED[entry.type]}.${entry.type === 'LINK' ? ` It points to ${entry.detail}` : ''}`);
  return item(html`<a href=${filesLink(place)}>${entry.name}</a>`, place.path.lastIndexOf('/') > 0 ? `Directory, ${time(entry.modified)}` : `Volume, ${entry.detail}`,
    html`${downloadButton('ZIP', place, entry, { zip: 'true' })} ${downloadButton('tar', place, entry)}`);
}

/** @type {(label: string, place: Place, entry: Entry, extra?: Record<string, string>) => unknown} */
const downloadButton = (label, place, entry, extra) =>
  html`<button type="button" aria-label="${label} ${entry.name}" @click=${() => download(place, extra)}>${label}</button>`;

/** The backup may have been closed since it was listed. */
async function download(/** @type {Place} */ place, /** @type {Record<string, string> | undefined} */ extra) {
  const { hash } = location;
  try {
    while ((await get(apiPath(place, 'files')))?.starting) {
      pending = { hash };
      redraw();
    }
    pending = null;
    location.assign(`api/v1/${apiPath(place, 'download', extra)}`);
  } catch (problem) {
    pending = { hash, problem: /** @type {Problem} */ (problem) };
  }
  redraw();
}
