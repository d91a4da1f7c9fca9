// Servers are columns, and each VM has a row of its own: so no two ropes ever cross, however many there are.
import { html, nothing } from './lit-html.js';
import { redraw } from './ui.js';
import { conditions, gib, isLost, plural } from './words.js';

/** More columns than these leave no room for words. */
const MOST_COLUMNS = 8;
const MOST_WITHOUT_SEARCH = 20;
/** A thousand rows at once would make the page stand still for a moment. */
const ROWS_AT_ONCE = 100;

const order = Object.keys(conditions);
let sought = '';
let mostRows = ROWS_AT_ONCE;

function seek(event) {
  sought = event.target.value.trim().toLowerCase();
  mostRows = ROWS_AT_ONCE;
  redraw();
}

function showMore() {
  mostRows += ROWS_AT_ONCE;
  redraw();
}

/** What needs somebody stands on top, and what is off or not touched below all others. */
const rank = (vm, { tone }) => (tone === 'quiet' ? order.length : order.indexOf(vm.condition));

export const said = (vm) => {
  const condition = vm.standby && vm.condition === 'OFF' ? { ...conditions.OFF, word: 'a standby' } : conditions[vm.condition];
  return vm.percent === null ? condition : { ...condition, word: `${condition.word}, ${vm.percent}%` };
};

/**
 * @param nodes and vms are as in GET /overview
 * @param say tells what stands behind a VM
 */
export function map(nodes, vms, say = said) {
  const servers = nodes.filter((node) => node.role === 'server');
  const isLong = vms.length > MOST_WITHOUT_SEARCH;
  const shown = vms
    .filter((vm) => !isLong || [vm.name, vm.primary, vm.secondary, ...vm.tags].some((name) => name?.toLowerCase().includes(sought)))
    .map((vm) => ({ vm, rank: rank(vm, say(vm)) }))
    .sort((a, b) => a.rank - b.rank || a.vm.name.localeCompare(b.vm.name));
  return html`<section class="map ${servers.length > MOST_COLUMNS ? 'many' : ''}" .style=${`--columns:${servers.length}`}
      aria-label="VM placement">
    <div class="heads">
      <span>${isLong ? html`<input type="search" value=${sought} placeholder="Search" aria-label="Search VMs, tags and servers" @input=${seek}>` : nothing}</span>
      <div class="cells">${servers.map(head)}</div>
      <span></span>
    </div>
    <ul>${shown.slice(0, mostRows).map(({ vm }) => row(vm, servers, say(vm)))}</ul>
    ${shown.length > mostRows ? html`<p class="none">Showing ${mostRows} of ${shown.length} VMs, problems first. <button @click=${showMore}>Show more</button></p>` : nothing}
    ${shown.length ? nothing : html`<p class="none">${vms.length ? 'No matching VMs or servers.' : 'No VMs.'}</p>`}
    <p class="legend" aria-hidden="true">
      <span><i class="knot runs"></i> running</span>
      <span><i class="knot"></i> disk mirror</span>
      <span><i class="rope both flat"></i> lockstep</span>
      <span><i class="knot copying"></i> syncing</span>
      <span><i class="knot gone"></i> server down</span>
    </p>
  </section>`;
}

const head = (server) => html`
  <a class="server ${isLost(server) ? 'bad' : ''}" href="#/server/${server.name}">
    <b>${server.name}</b>
    <span class="state">${isLost(server) ? '✕ ' : ''}${server.state === 'up' ? plural(server.vms, 'VM') : server.state}</span>
    ${server.memoryMiB === null ? nothing : html`
      <meter min="0" max=${server.memoryMiB} .value=${server.memoryMiB - server.freeMiB} aria-label="Memory reserved for VMs"></meter>
      <small>${gib(server.freeMiB)} RAM unreserved</small>`}
    ${server.ifItDies ? html`<small>if it fails: ${server.ifItDies}</small>` : nothing}
  </a>`;

function row(vm, servers, { sign, word, tone }) {
  return html`<li><a class="row ${tone}" href="#/vm/${vm.name}">
    <span class="name"><b>${vm.name}</b> <small>level: ${vm.level.toLowerCase()}</small>${vm.tags.map((tag) => html` <small class="tag">${tag}</small>`)}</span>
    <span class="where">${where(vm, servers)}</span>
    <span class="cells" aria-hidden="true">
      ${rope(vm, servers)}
      ${knot(vm.primary, vm.condition === 'STARTING' ? 'starting' : 'runs', servers)}
      ${knot(vm.secondary, vm.lockstep ? 'runs' : vm.percent === null ? '' : 'copying', servers)}
    </span>
    <span class="word">${sign} ${word}</span>
  </a></li>`;
}

function where({ primary, secondary, lockstep }, servers) {
  if (!primary) return secondary ? `not running, disks on ${secondary}` : 'not running';
  if (!secondary || servers.some((server) => server.name === secondary && isLost(server))) return `on ${primary}`;
  return lockstep ? `on ${primary} and ${secondary}` : `on ${primary}, replicated to ${secondary}`;
}

function rope(vm, servers) {
  const from = servers.findIndex((server) => server.name === vm.primary);
  const to = servers.findIndex((server) => server.name === vm.secondary);
  if (from < 0 || to < 0) return nothing;
  const [left, right] = from < to ? [from, to] : [to, from];
  const kind = isLost(servers[from]) || isLost(servers[to]) ? 'torn' : vm.lockstep ? 'both' : '';
  return html`<i class="rope ${kind} ${from > to ? 'back' : ''}"
    .style=${`grid-column:${left + 1}/${right + 2};--span:${right - left + 1};--done:${vm.percent ?? 100}%`}></i>`;
}

function knot(name, kind, servers) {
  const column = servers.findIndex((server) => server.name === name);
  return column < 0 ? nothing
    : html`<i class="knot ${kind} ${isLost(servers[column]) ? 'gone' : ''}" .style=${`grid-column:${column + 1}`}></i>`;
}
