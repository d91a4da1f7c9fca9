// The page with all backup jobs and schedules, and with the backups of deleted VMs.
import { loaded } from './background.js';
import { jobSections } from './backup-jobs.js';
import { backupItem, reference, removeSchedule, schedule } from './backups.js';
import { explain } from './explain.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { currentTasks } from './tasks.js';
import { item, items, operatesAllVms } from './ui.js';
import { time } from './words.js';
/** @import { Job, MissingVm, Target } from './backup-jobs.js' */
/** @import { Backup, Plan } from './backups.js' */
/** @import { Page, Session, Task } from './types.js' */

/** @typedef {{vm: string, vmId: string, deleted: string, directories: string[]}} DeletedVm */

export const needs = () => ({ tasks: 'tasks', plans: 'backups', deleted: 'backups/deleted', jobs: 'backup-jobs', targets: 'backup-targets', missing: 'backups/missing' });

/** @param {Page & {tasks: Task[], plans: Plan[], deleted: DeletedVm[], jobs: Job[], targets: Target[], missing: MissingVm[]}} page */
export function view({ overview, me, name, tasks, plans, deleted, jobs, targets, missing }) {
  const selected = deleted.find((vm) => vm.vmId === name);
  const exists = (/** @type {string} */ vm) => overview.vms.some((other) => other.name === vm);
  return html`${headline('quiet', '≡', 'Backups', "An existing VM's backups and snapshots are on its own page.")}
    ${currentTasks(tasks.filter((task) => task.operation === 'restoreVm'), me)}
    ${selected ? backupsOf(selected, me, exists(selected.vm)) : nothing}
    ${jobSections(jobs, targets, missing, me)}
    <section id="deleted"><h2>Deleted VMs</h2>${items(deleted.map(deletedItem), 'No deleted VM has left backups or snapshots.')}</section>
    <section id="schedules"><h2>Schedules</h2>${items(plans.map((plan) => planItem(plan, me, exists(plan.vm))), 'No VM has a schedule of its own.')}</section>`;
}

const deletedItem = (/** @type {DeletedVm} */ { vm, vmId, deleted, directories }) =>
  item(vm, `Deleted ${time(deleted)}. ${directories.join(', ')}`, html`<a class="button" href="#/backups/${vmId}">Show backups</a>`);

/** @type {(plan: Plan, me: Session, exists: boolean) => unknown} */
const planItem = (plan, me, exists) => item(
  plan.vm,
  exists ? html`${schedule(plan)} ${plan.failed ? html`<span class="refusal">✕ Failed: ${explain(plan.failed.remark)}</span>` : nothing}`
    : 'The VM was deleted. The schedule applies to the next VM with this name.',
  html`${exists ? html`<a class="button" href="#/vm/${plan.vm}/backups">Open VM</a>` : nothing} ${operatesAllVms(me) ? removeSchedule(plan.vm) : nothing}`,
);

/** @type {(owner: DeletedVm, me: Session, isNameTaken: boolean) => unknown} */
const backupsOf = ({ vm, vmId, deleted }, me, isNameTaken) => {
  const restore = (/** @type {Backup} */ backup) => button('Restore', {
    title: `Restore ${vm} from ${backup.name}`, path: `vms/${vm}/restore?vmId=${vmId}&from=${reference(backup)}`,
    text: 'Belay verifies the backup and creates a stopped VM with the saved settings. Under another name, it gets new MAC addresses.',
    inputs: [{ label: 'Name', name: 'as', now: isNameTaken ? '' : vm, isRequired: true }],
  });
  return html`<section id="backups"><h2>${vm}, deleted ${time(deleted)}</h2>
    ${loaded(`vms/${vm}/backups?all=true&vmId=${vmId}`, (/** @type {Backup[]} */ all) =>
    items(all.map((backup) => backupItem(vm, me, backup, operatesAllVms(me) ? restore(backup) : nothing)), 'No backups or snapshots on servers that are up.'))}</section>`;
};
