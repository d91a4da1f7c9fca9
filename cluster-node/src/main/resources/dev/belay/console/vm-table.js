// The page with all VMs in a table.
import { guestAddress } from './addresses.js';
import { latest } from './background.js';
import { bulkActions } from './bulk.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { said } from './map.js';
import { mayOrder, redraw } from './ui.js';
import { bytes, conditions, gib, levels, plural, time } from './words.js';
/** @import { Load, Page, VmLine } from './types.js' */

/**
 * @typedef {VmLine & {load?: Load, backup?: string, hasDamagedBackup: boolean}} Row
 * @typedef {{label: string, key: (row: Row) => string | number, cell: (row: Row) => unknown, isNumber?: boolean}} Column
 */

/** A thousand rows at once would freeze the page for a moment. */
const ROWS_AT_ONCE = 100;
const MIB = 1024 * 1024;
const collator = new Intl.Collator('en', { numeric: true });
const conditionOrder = Object.keys(conditions);

/** The server also counts QEMU's own memory, which is not the guest's. */
const usedBytes = (/** @type {Row} */ { load, memoryMiB }) => Math.min(load?.memoryBytes ?? 0, memoryMiB * MIB);

function lastBackup(/** @type {Row} */ { name, backup, hasDamagedBackup }) {
  const when = backup ? time(backup) : latest('backups/latest') ? 'never' : '';
  return html`${when}${hasDamagedBackup ? html` <a href="#/vm/${name}/backups">✕ Damaged backups</a>` : nothing}`;
}

/** @type {Column[]} */
const COLUMNS = [
  { label: 'Name', key: (vm) => vm.name, cell: (vm) => html`<a href="#/vm/${vm.name}"><b>${vm.name}</b></a>${vm.tags.map((tag) => html` <small class="tag">${tag}</small>`)}` },
  { label: 'Status', key: (vm) => conditionOrder.indexOf(vm.condition), cell: status },
  { label: 'Level', key: (vm) => Object.keys(levels).indexOf(vm.level), cell: (vm) => vm.level.toLowerCase() },
  { label: 'Server', key: (vm) => vm.primary ?? '', cell: (vm) => vm.primary ?? '–' },
  { label: 'Address', key: (vm) => vm.address ?? '', cell: (vm) => vm.address ?? '–' },
  { label: 'CPU', isNumber: true, key: (vm) => vm.load?.cpuPercent ?? -1, cell: (vm) => html`${vm.load ? `${Math.round(vm.load.cpuPercent)}% of ` : ''}${vm.cpus}` },
  { label: 'Memory', isNumber: true, key: usedBytes, cell: (vm) => html`${vm.load ? `${bytes(usedBytes(vm))} of ` : ''}${gib(vm.memoryMiB)}` },
  { label: 'Last backup', key: (vm) => vm.backup ?? '', cell: lastBackup },
];

let sorting = { column: COLUMNS[0], direction: 1 };
/** @type {Record<string, string>} */
const filter = { text: '', condition: '', level: '', server: '', tag: '' };
let mostRows = ROWS_AT_ONCE;
/** @type {Set<string>} */
const selected = new Set();

export const needs = () => ({});

function status(/** @type {Row} */ vm) {
  const { sign, word, tone } = said(vm);
  return html`<span class=${tone}><span class="sign" aria-hidden="true">${sign}</span> ${word}</span>${vm.pending ? html`<br><small>changes pending</small>` : nothing}`;
}

function isMatch(/** @type {Row} */ vm) {
  const texts = [vm.name, vm.primary, vm.address, ...vm.tags].join(' ').toLowerCase();
  return filter.text.toLowerCase().split(' ').every((word) => texts.includes(word))
    && ['', vm.condition].includes(filter.condition) && ['', vm.level].includes(filter.level)
    && ['', vm.primary].includes(filter.server) && ['', ...vm.tags].includes(filter.tag);
}

/** @type {(a: Row, b: Row) => number} */
function compare(a, b) {
  const [first, second] = [a, b].map(sorting.column.key);
  const order = typeof first === 'number' ? first - Number(second) : collator.compare(first, String(second));
  const blanksLast = Number(first === '') - Number(second === '');
  return blanksLast || sorting.direction * order || collator.compare(a.name, b.name);
}

function sortBy(/** @type {Column} */ column) {
  sorting = { column, direction: column === sorting.column ? -sorting.direction : column.isNumber ? -1 : 1 };
  redraw();
}

function setFilter(/** @type {Event} */ { target }) {
  const { name, value } = /** @type {HTMLInputElement} */ (target);
  filter[name] = value;
  mostRows = ROWS_AT_ONCE;
  redraw();
}

/** @type {(names: string[]) => (event: Event) => void} */
const select = (names) => ({ target }) => {
  const { checked } = /** @type {HTMLInputElement} */ (target);
  names.forEach((name) => (checked ? selected.add(name) : selected.delete(name)));
  redraw();
};

export function view(/** @type {Page} */ { overview, me }) {
  const [load, backups] = [latest('load'), latest('backups/latest')];
  // A deleted VM may have had the same name.
  const damaged = new Set(overview.status.concerns.filter(({ todo }) => !todo.includes('--deleted')).map(({ id }) => id.match(/^backup-damage\/([^/]+)/)?.[1]));
  const rows = overview.vms
    .map((vm) => ({
      ...vm,
      address: vm.address ?? (mayOrder(me) ? guestAddress(vm) : null),
      load: vm.primary && load && Object.hasOwn(load.vms, vm.name) ? load.vms[vm.name] : undefined,
      backup: backups && Object.hasOwn(backups, vm.name) ? backups[vm.name] : undefined,
      hasDamagedBackup: damaged.has(vm.name),
    }))
    .filter(isMatch).sort(compare);
  // An action must never reach a VM that the filter hides.
  const chosen = rows.map((vm) => vm.name).filter((name) => selected.has(name));
  const running = overview.vms.filter((vm) => vm.primary).length;
  return html`${headline('quiet', '≡', 'Virtual machines', `${plural(overview.vms.length, 'VM')}, ${running} running.`)}
    ${filters(overview)}
    ${mayOrder(me) ? bulkActions(chosen, overview, me) : nothing}
    <div class="sheet" role="region" aria-label="VMs" tabindex="0"><table id="vms">
      <thead><tr>${mayOrder(me) ? html`<td><input type="checkbox" name="all" aria-label="Select all ${rows.length} VMs" .checked=${rows.length > 0 && chosen.length === rows.length}
        .indeterminate=${chosen.length > 0 && chosen.length < rows.length} @change=${select(rows.map((vm) => vm.name))}></td>` : nothing}
        ${COLUMNS.map(heading)}</tr></thead>
      <tbody>${rows.slice(0, mostRows).map((vm) => row(vm, mayOrder(me)))}</tbody>
    </table></div>
    ${rows.length ? nothing : html`<p class="soft">${overview.vms.length ? 'No VM matches the filter.' : 'No VMs yet.'}</p>`}
    ${rows.length > mostRows ? html`<p class="actions">Showing ${mostRows} of ${rows.length} VMs.
      <button @click=${() => { mostRows += ROWS_AT_ONCE; redraw(); }}>Show more</button></p>` : nothing}`;
}

const heading = (/** @type {Column} */ column) => html`<th scope="col" class=${column.isNumber ? 'number' : ''}
  aria-sort=${column === sorting.column ? (sorting.direction > 0 ? 'ascending' : 'descending') : nothing}><button class="plain" @click=${() => sortBy(column)}>${column.label}</button></th>`;

/** @type {(vm: Row, isSelectable: boolean) => unknown} */
const row = (vm, isSelectable) => html`<tr>
  ${isSelectable ? html`<td><input type="checkbox" value=${vm.name} aria-label="Select ${vm.name}" .checked=${selected.has(vm.name)} @change=${select([vm.name])}></td>` : nothing}
  ${COLUMNS.map((column, i) => html`<td class=${i === 0 ? 'name' : column.isNumber ? 'number' : ''}>${column.cell(vm)}</td>`)}</tr>`;

function filters(/** @type {Page['overview']} */ { vms, nodes }) {
  /** @type {(label: string, name: string, choices: string[][]) => unknown} */
  const list = (label, name, choices) => html`<label>${label} <select name=${name} @change=${setFilter}><option value="">All</option>
    ${choices.map(([value, text]) => html`<option value=${value} .selected=${filter[name] === value}>${text}</option>`)}</select></label>`;
  const tags = [...new Set([filter.tag, ...vms.flatMap((vm) => vm.tags)])].filter(Boolean).sort(collator.compare);
  return html`<div class="filters">
    <label>Name, address or tag <input type="search" name="text" autocomplete="off" .value=${filter.text} @input=${setFilter}></label>
    ${list('Status', 'condition', Object.entries(conditions).map(([value, { word }]) => [value, word]))}
    ${list('Level', 'level', Object.keys(levels).map((level) => [level, level.toLowerCase()]))}
    ${list('Server', 'server', nodes.filter((node) => node.role === 'server').map(({ name }) => [name, name]))}
    ${tags.length ? list('Tag', 'tag', tags.map((tag) => [tag, tag])) : nothing}</div>`;
}
