// The dialog that edits a VM, and its pending changes. The dialog sends only the changed fields, so that it cannot undo
// another user's change.
import { html, nothing } from './lit-html.js';
import { button, warnings } from './orders.js';
import { mayOrder, split } from './ui.js';
import { buttonFor, discardPending, power } from './vm-actions.js';
/** @import { Input } from './orders.js' */
/** @import { Change, Session, Vm } from './types.js' */

/** The API takes sizes in both forms. */
const size = (/** @type {number} */ mib) => (mib % 1024 ? `${mib}M` : `${mib / 1024}G`);

export function change(/** @type {Vm} */ { name, state, cpus, maxCpus, hotplug = false, firmware, memoryMiB, priority, guestAgent, description = '', tags = [], after = [], placement, adopted, pending = [] }) {
  const isFixed = Boolean(adopted);
  /** @type {(Input & {isList?: boolean})[]} */
  const inputs = [
    { label: 'Description', name: 'description', now: description },
    { label: 'Tags (comma-separated)', name: 'tags', now: tags.join(', '), isList: true },
    { label: 'Memory', name: 'memoryMiB', now: size(memoryMiB), isFixed },
    { label: 'CPUs', name: 'cpus', now: `${cpus}`, isFixed },
    ...(adopted ? [] : [{ label: 'Most CPUs without a reboot (0: none can be added)', name: 'maxCpus', now: `${maxCpus ?? 0}` }]),
    ...(adopted || firmware === 'BIOS' ? [] : [{ label: 'Add disks and NICs without a reboot', name: 'hotplug', now: `${hotplug}`, choices: () => [['true', 'On'], ['false', 'Off']] }]),
    ...(adopted ? [] : [{ label: 'Guest agent', name: 'guestAgent', now: `${guestAgent}`, choices: () => [['true', 'On'], ['false', 'Off']] }]),
    { label: 'Start priority (highest first)', name: 'priority', now: `${priority}` },
    { label: 'Start after these VMs (comma-separated)', name: 'after', now: after.join(', '), isList: true },
    { label: 'Anti-affinity group (its VMs avoid sharing a server)', name: 'apart', now: placement.apart ?? '' },
  ];
  return button('Edit', {
    title: `Edit ${name}`, label: 'Save', method: 'PATCH', path: `vms/${name}`, inputs, result: changeResult,
    text: adopted ? 'Memory and CPUs are set in libvirt.' : state === 'Stopped' ? 'The YAML tab has all other settings.' : `${maxCpus || pending.some(({ field }) => field === 'maxCpus') ? 'More CPUs are added at once, up to the maximum with which the VM started. A second server then has to catch up before it protects the VM again. Other hardware changes' : 'Hardware changes'} take effect at the next start or reboot.`,
    body: (values) => Object.fromEntries(inputs.filter((input) => values[input.name] !== input.now)
      .map((input) => [input.name, input.isList ? split(values[input.name]) : values[input.name]])),
  });
}

/** Marks a value that the running guest does not have yet. @type {(vm: Vm, ...fields: string[]) => string} */
export const pendingMark = ({ pending = [], adding }, ...fields) => {
  const isListed = (/** @type {Change} */ { field }) => fields.some((one) => field === one || field.startsWith(`${one}.`));
  return pending.some(isListed) ? ' (pending)' : adding?.changes.some(isListed) ? ' (being added)' : '';
};

const describe = (/** @type {Change} */ { from, to }) => (from === null ? `added (${to})` : to === null ? `removed (${from})` : from === to ? 'changed' : `from ${from} to ${to}`);

/** @type {(changes: Change[], pendingFields?: string[]) => unknown} */
export const changeList = (changes, pendingFields = []) => html`<ul class="changes">${changes.map((one) => html`
  <li><b>${one.field}</b> ${describe(one)}${pendingFields.includes(one.field) ? ', at the next start' : ''}</li>`)}</ul>`;

/** Says which devices need no reboot, if any. @type {(answer: Vm & {warnings?: string[]}) => unknown} */
export const changeResult = (answer) => (answer.adding?.changes.length
  ? html`<p>${answer.name} gets this without a reboot:</p>${changeList(answer.adding.changes)}
    ${answer.pending ? html`<p>This waits for its next start:</p>${changeList(answer.pending)}` : nothing}${warnings(answer) ?? nothing}`
  : warnings(answer));

/** @type {(vm: Vm) => unknown} */
export const addedDevices = ({ adding }) => (adding?.changes.length ? html`<section class="concern quiet" id="adding" aria-label="New devices">
  <b>New devices</b> <small>${adding.waitsWhile ? `They need no reboot, but wait while ${adding.waitsWhile}.` : 'They are being added while the VM runs.'}</small>
  ${changeList(adding.changes)}
</section>` : nothing);

/** @type {(vm: Vm, me: Session) => unknown} */
export const pendingChanges = ({ name, pending, state }, me) => (pending ? html`<section class="concern quiet" id="pending" aria-label="Pending changes">
  <b>Pending changes</b> <small>They take effect when you reboot or start the VM here. A failover, a migration or a reboot inside the guest keeps the running hardware.</small>
  ${changeList(pending)}
  ${mayOrder(me) ? html`<div class="buttons">${state === 'Stopped' ? nothing : button('Reboot now', power.reboot(name))} ${buttonFor(discardPending(name))}</div>` : nothing}
</section>` : nothing);
