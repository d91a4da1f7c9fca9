// A VM's page.
import { activityLog } from './activity-log.js';
import { backups, deleteButton } from './backups.js';
import { addedDevices, change, pendingChanges, pendingMark } from './change.js';
import { devices } from './devices.js';
import { explain } from './explain.js';
import { headline } from './headline.js';
import { healthCheck } from './health-check.js';
import { html, nothing } from './lit-html.js';
import { load } from './load.js';
import { map, said } from './map.js';
import { preview } from './preview.js';
import { deleteStandby, replicationItem } from './sites.js';
import { timeline } from './timeline.js';
import { item, items, mayOrder } from './ui.js';
import { actionBar } from './vm-actions.js';
import { bytes, gib, levels, plural, seconds, time } from './words.js';
import { yamlEditor } from './yaml-editor.js';
/** @import { Plan } from './backups.js' */
/** @import { Replication } from './sites.js' */
/** @import { DiskCopies, Page, Task, Vm, VmLine } from './types.js' */

/** @typedef {Page & {vm: Vm, failovers: ?object[], tasks: Task[], plans: Plan[], replications: Replication[]}} VmPage */

/** @type {[string, string, (page: VmPage, line: VmLine) => unknown][]} */
const TABS = [
  ['', 'Summary', summary],
  ['devices', 'Devices', ({ vm, me }) => devices(vm, me)],
  ['backups', 'Snapshots and backups', ({ vm, me, tasks, plans }) => backups(vm, me, tasks, plans)],
  ['load', 'Load', ({ vm }) => html`${load(`vms/${vm.name}`)}<p class="soft">Memory is what the VM takes on its server: up to its ${gib(vm.memoryMiB)}, plus QEMU's own.</p>`],
  ['history', 'History', ({ vm }) => html`<h2>History</h2>${activityLog({ name: vm.name })}`],
  ['yaml', 'YAML', ({ vm, me }) => yamlEditor(vm.name, mayOrder(me))],
];

export const needs = (/** @type {string} */ name) => {
  const path = `vms/${encodeURIComponent(name)}`;
  return { vm: path, failovers: `${path}/failovers`, tasks: 'tasks', plans: 'backups', replications: 'replications' };
};

export function view(/** @type {VmPage} */ page) {
  const { overview, me, vm, plans, name, tab } = page;
  const line = overview.vms.find((each) => each.name === name);
  if (!vm || !line) return headline('quiet', '?', `VM ${name} not found`, 'It may have been deleted.');
  const { sign, word, tone } = vm.diskCopies?.differingBytes && line.condition === 'PROTECTED'
    ? { sign: '!', word: 'running on disk copies that differ', tone: 'warn' } : said(line);
  const replication = page.replications.find((each) => each.name === name);
  const remove = vm.state === 'Stopped' ? deleteButton(vm, me, plans) : nothing;
  const [shown, , content] = TABS.find(([id]) => id === tab) ?? TABS[0];
  return html`
    ${headline(tone, sign, `${name} is ${word}`, vm.state === 'Stopped' ? vm.explanation.replace(/ (Start it with|For its age): .*/, '') : explain(vm.explanation))}
    ${line.standby ? html`<div class="actions">${me.role === 'ADMIN' ? deleteStandby(name) : nothing}</div>` : actionBar(vm, overview, me, { edit: html`${change(vm)} ${healthCheck(vm)}`, remove })}
    ${replication ? items([replicationItem(replication, me)], '') : nothing}
    ${addedDevices(vm)}${pendingChanges(vm, me)}
    <nav class="tabs" aria-label="Pages of this VM">${TABS.map(([id, label]) => html`
      <a href="#/vm/${name}/${id}" aria-current=${id === shown ? 'page' : nothing}>${label}</a>`)}</nav>
    ${content(page, line)}`;
}

/** @type {(page: VmPage, line: VmLine) => unknown} */
function summary({ overview, me, vm, failovers }, line) {
  return html`<div class="summary">${configuration(vm)} ${preview(vm, mayOrder(me))}</div>
    ${map(overview.nodes.map((node) => ({ ...node, ifItDies: null })), [line])}
    ${vm.diskCopies ? copyFindings(vm.name, vm.diskCopies) : nothing}
    <h2>Failovers and migrations</h2>
    ${failovers?.length ? failovers.toReversed().map(timeline) : html`<p class="soft">No failovers or migrations.</p>`}`;
}

/** Shows nothing for copies that never had a fault. @type {(name: string, diskCopies: DiskCopies) => unknown} */
function copyFindings(name, { differingBytes, differingServers, firstDifference, awaitsConfirmation, copies, incidents }) {
  const rows = [
    ...(awaitsConfirmation ? [item(
      'The data came from a damaged copy',
      explain(`New backups are doubtful. Check the data in the guest, and then run: belay vm confirm-data ${name}`),
    )] : []),
    ...(differingServers.length ? [item(
      `The copies on ${differingServers.join(' and ')} differ`,
      html`In at least ${bytes(differingBytes)}${firstDifference ? `, first in disk '${firstDifference.disk}' at offset ${firstDifference.offset}` : ''}.
        ${explain(`To choose the copy that wins, run: belay vm verify ${name} --copy-on <server>`)}`,
    )] : []),
    ...copies.filter((copy) => copy.verdict !== 'SOUND').map(({ server, upToDate, verdict, reason }) =>
      item(`The ${upToDate ? '' : 'outdated '}copy on ${server} is ${verdict === 'SUSPECT' ? 'suspect' : 'damaged'}`, reason)),
    ...incidents.toReversed().map(({ at, server, description }) => item(`${time(at)}, on ${server}`, explain(description))),
  ];
  return rows.length ? html`<section id="disk-copies"><h2>Disk copies</h2>${items(rows, '')}</section>` : nothing;
}

const lastComparison = (/** @type {DiskCopies} */ { comparedAt, comparing }) =>
  `${comparedAt ? `Last compared ${time(comparedAt)}` : 'No comparison on record'}${comparing ? '; a scheduled comparison is unfinished' : ''}`;

/** @type {Record<string, string>} */
const LABELS = { BIOS: 'BIOS', UEFI: 'UEFI', UEFI_SECURE: 'UEFI with Secure Boot', AGENT: 'Guest agent', WATCHDOG: 'Watchdog device',
  BOOTING: 'Booting, not passed yet. ', PASSING: 'Passing. ', FAILING: 'Failing. ' };

function configuration(/** @type {Vm} */ vm) {
  const { healthCheck: check, lockstep } = vm;
  const rows = [
    ['Description', vm.description],
    ['Tags', vm.tags?.map((tag) => html`<span class="tag">${tag}</span> `)],
    ['Protection level', `${vm.level.toLowerCase()}: ${/** @type {Record<string, string>} */ (levels)[vm.level]}`],
    ['In libvirt', vm.adopted && `${vm.adopted.domain}. Open its screen in virt-manager.`],
    ['Resources', `${plural(vm.cpus, 'CPU')}${vm.cpu ? ` (${vm.cpu})` : ''}${pendingMark(vm, 'cpus', 'cpu')}, ${gib(vm.memoryMiB)}${pendingMark(vm, 'memoryMiB')}`],
    ['Address', vm.address],
    ['Firmware', !vm.adopted && `${LABELS[vm.firmware]}${vm.disks.some((disk) => disk.bus === 'TPM') ? ', TPM 2.0' : ''}${pendingMark(vm, 'firmware', 'tpm')}`],
    ['Guest agent', !vm.adopted && `${vm.guestAgent ? 'On' : 'Off, so backups cannot freeze its file systems'}${pendingMark(vm, 'guestAgent')}`],
    ['Health check', check ? `${LABELS[vm.healthState ?? ''] ?? ''}${LABELS[check.type] ?? `TCP port ${check.port}`}; a failure ${check.restart ? 'restarts the VM' : 'raises an alert'}`
      : 'None, so a guest that hangs or cannot boot counts as running'],
    ['Disk copies', vm.diskCopies && lastComparison(vm.diskCopies)],
    ['Starts after', vm.after?.join(', ')],
    ['Anti-affinity group', vm.placement.apart],
    ['Checkpoints', lockstep && `${lockstep.perSecond.toFixed(1)} per second, each pausing the guest for ${seconds(lockstep.pauseMillis)}`],
  ];
  return html`<dl>${rows.filter(([, value]) => value).map(([label, value]) => html`<dt>${label}</dt><dd>${value}</dd>`)}</dl>`;
}
