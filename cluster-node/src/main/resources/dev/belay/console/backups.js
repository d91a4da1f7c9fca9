// A VM's snapshots, backups and backup schedule.
import { latest, loaded } from './background.js';
import { filesLink } from './backup-files.js';
import { get, send } from './cluster.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { button, given } from './orders.js';
import { testButton, testResult } from './restore-tests.js';
import { currentTasks } from './tasks.js';
import { item, items, mayOrder, operatesAllVms } from './ui.js';
import { bytes, time } from './words.js';
/** @import { Input } from './orders.js' */
/** @import { RestoreTest } from './restore-tests.js' */
/** @import { Session, Task, Vm } from './types.js' */

/**
 * @typedef {{name: string, snapshot: boolean, created: string, folder: string, servers: string[], bytes: number, parent: ?string, problem: ?string, state: string, vmId: string, detaches: string[], sourceDoubt?: ?string, freezeHeld?: ?boolean}} Backup
 * @typedef {{vm: string, to: string, keep: ?number, at: string, zone: string, next: string, saved: ?{ended: string}, failed: ?{remark: string}, savedRemoved: boolean}} Plan
 */

const SHOWN = 5;

/** @type {(vm: Vm, me: Session, tasks: Task[], plans: Plan[]) => unknown} */
export const backups = (vm, me, tasks, plans) => {
  const plan = plans.find((one) => one.vm === vm.name);
  return html`<section id="backups"><h2>Snapshots and backups</h2>
    <p>${plan ? schedule(plan) : html`It has no schedule of its own. See also the <a href="#/backups">backup jobs</a>.`}</p>
    ${plan?.failed ? html`<p class="refusal">The last scheduled backup failed: ${explain(plan.failed.remark)}</p>` : nothing}
    <p class="actions">${mayOrder(me) ? snapshot(vm) : nothing} ${operatesAllVms(me) ? html`${backUp(vm, plan)} ${clone(vm)}` : nothing} ${mayOrder(me) && vm.state === 'Stopped' && isFromBackup(vm) ? undo(vm) : nothing}</p>
    ${currentTasks(tasks.filter((task) => task.vm === vm.name), me)}
    ${loaded(`vms/${vm.name}/backups?all=true`, (/** @type {Backup[]} */ all) => {
    const rows = all.map((backup) => row(vm, me, backup));
    return html`${items(rows.slice(0, SHOWN), 'No backups or snapshots on servers that are up.')}
        ${rows.length > SHOWN ? html`<details><summary>${rows.length - SHOWN} older</summary>${items(rows.slice(SHOWN), '')}</details>` : nothing}`;
  })}</section>`;
};

export const schedule = (/** @type {Plan} */ { to, keep, at, zone, next, saved, savedRemoved }) =>
  `Backed up daily at ${at} (${zone}) to ${to}, keeping ${keep ?? 'all'}.${saved ? ` Last backup: ${time(saved.ended)}${savedRemoved ? ', but it was removed' : ''}.` : ''}${Date.parse(next) <= Date.now() ? ' A backup is due or running.' : ''}`;

const snapshot = (/** @type {Vm} */ { name }) => button('Take snapshot', {
  title: `Take a snapshot of ${name}`, path: `vms/${name}/snapshots`,
  text: 'It saves the disks as they are now, without memory. The VM keeps running.',
  inputs: [{ label: 'Name', name: 'as', placeholder: 'such as before-update', isRequired: true }],
});

const targetDirectory = () => /** @type {{directory: string}[] | undefined} */ (latest('backup-targets'))?.[0]?.directory;

/** @type {(vm: Vm, plan?: Plan) => unknown} */
const backUp = ({ name }, plan) => {
  const path = `vms/${name}/backup`;
  const last = /** @type {Backup[] | undefined} */ (latest(`${path}s?all=true`))?.find((backup) => !backup.snapshot);
  const to = { label: 'Directory on the servers', name: 'to', now: plan?.to ?? last?.folder.replace(/\/[^/]*$/, '') ?? targetDirectory(), placeholder: 'such as /backup' };
  return html`${button('Back up now', {
    title: `Back up ${name}`, path, text: 'Use storage that all servers share, such as an NFS mount.',
    inputs: [to, { label: 'Type', name: 'full', choices: () => [['', 'Incremental, if possible'], ['true', 'Full']] }],
  })}
  ${button('Schedule', {
    title: `Daily backups of ${name}`, label: 'Save', method: 'PUT', path: `${path}/plan`, body: given, text: 'The first backup starts immediately.',
    inputs: [
      { ...to, isRequired: true },
      { label: 'Time', name: 'at', type: 'time', now: plan?.at ?? '03:00' },
      { label: 'Time zone', name: 'zone', now: plan?.zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone },
      { label: 'Backups to keep', name: 'keep', now: `${plan ? plan.keep ?? '' : 7}`, placeholder: 'all' },
    ],
  })}
  ${plan ? removeSchedule(name) : nothing}`;
};

export const removeSchedule = (/** @type {string} */ name) =>
  button('Remove schedule', { title: `Stop backing up ${name}?`, text: 'Existing backups are kept.', method: 'DELETE', path: `vms/${name}/backup/plan` });

/** A revert names a shared disk after the time. A LUN's name does not tell. */
const isFromBackup = (/** @type {Vm} */ { disks }) =>
  disks.some(({ name, kind, path }) => kind === 'SHARED' ? /^lun:|-\d{8}-\d{6}(\.raw)?$/.test(path ?? '') : path?.endsWith(`/${name}.qcow2`));

const hasSharedDisk = (/** @type {Vm} */ { disks }) => disks.some(({ kind }) => kind === 'SHARED');

/** @type {(vm: Vm) => Input[]} */
const storageInputs = (vm) => hasSharedDisk(vm) ? [{ label: 'Storage: mirrored, a shared directory, rbd:POOL or DISK=lun:WWID', name: 'storage', placeholder: 'beside the current disks (not for LUNs)' }] : [];

const undo = (/** @type {Vm} */ { name }) => button('Undo revert', {
  title: `Undo the last revert of ${name}?`, method: 'DELETE', path: `vms/${name}/revert`,
  text: 'The VM gets back the disks that the revert replaced. Its current disks are kept.',
});

/** Several snapshots may have one name, so requests use the directory. */
export const reference = (/** @type {Backup} */ { folder, name }) => encodeURIComponent(folder || name);

/** @type {(vm: string, backup: Backup) => string} */
const pathOf = (vm, backup) => `vms/${vm}/backups/${reference(backup)}?vmId=${backup.vmId}`;

/** @type {(vm: Vm, me: Session, plans: Plan[]) => unknown} */
export const deleteButton = ({ name, adopted }, me, plans) => {
  const path = `vms/${name}`;
  const list = `${path}/backups?all=true`;
  const choices = () => [['', 'Keep'], ['true', 'Remove']];
  const mayHaveSnapshots = /** @type {Backup[] | undefined} */ (latest(list))?.some((backup) => backup.snapshot) ?? true;
  return button('Delete', {
    title: `Delete ${name}?`, isDangerous: true,
    text: `${adopted ? 'This also removes it from libvirt on all servers. To keep it there, use Release to libvirt instead.' : 'Its disks are kept, and a new VM with the same name can reuse them.'} Backups and kept snapshots stay under Backups.`,
    inputs: [
      ...(operatesAllVms(me) && plans.some((plan) => plan.vm === name) ? [{ label: 'Backup schedule', name: 'schedule', now: 'true', choices }] : []),
      ...(mayHaveSnapshots ? [{ label: 'Snapshots', name: 'snapshots', choices }] : []),
    ],
    run: async (remove) => {
      /** @type {?Backup[]} */
      const all = remove.snapshots ? await get(list).catch(() => null) : [];
      if (!all) return { problem: { detail: 'Cannot list the snapshots. Nothing was changed.', hint: 'Try again.' } };
      const snapshots = all.filter((backup) => backup.snapshot).map((backup) => pathOf(name, backup));
      // The VM comes first, so that a refused deletion removes nothing.
      for (const step of [path, ...(remove.schedule ? [`${path}/backup/plan`] : []), ...snapshots]) {
        const outcome = await send('DELETE', step);
        if (outcome.problem) return outcome;
      }
      return {};
    },
  });
};

/** @type {(vm: Vm, from?: Backup) => unknown} */
const clone = (vm, from) => button('Clone', {
  title: `Clone ${from?.name ?? vm.name}`, path: `vms/${vm.name}/clone${from ? `?from=${reference(from)}` : ''}`,
  text: `The new VM is stopped and has new MAC addresses. A static IP address in the guest stays the same.${vm.adopted ? " It has Belay's virtual hardware and is not in libvirt." : ''}`,
  inputs: [{ label: 'Name of the new VM', name: 'as', isRequired: true }, ...storageInputs(vm)],
});

/** @type {(vm: Vm, me: Session, backup: Backup) => unknown} */
const row = (vm, me, backup) => {
  const verb = backup.snapshot ? 'Revert' : 'Restore';
  const test = /** @type {RestoreTest[] | undefined} */ (latest(`vms/${vm.name}/restore-tests`))?.find((one) => backup.folder.endsWith(`/${one.backup}`));
  const detached = backup.detaches.length ? ` These disks were added since, and are detached: ${backup.detaches.join(', ')}.` : '';
  return backupItem(vm.name, me, backup, html`${mayOrder(me) ? button(verb, {
    title: `${verb} ${vm.name} to ${backup.name}?`, path: `vms/${vm.name}/revert?to=${reference(backup)}`, isDangerous: true,
    text: `${vm.desired === 'RUNNING' ? 'The VM is powered off and started again. ' : ''}It loses all changes since ${time(backup.created)}.${detached} To go back, shut the VM down and use Undo revert, before you remove the replaced disks ${hasSharedDisk(vm) ? 'from their storage' : 'under Storage'}.`,
    inputs: operatesAllVms(me) ? storageInputs(vm) : [],
  }) : nothing}
    ${mayOrder(me) ? testButton(vm.name, backup.name, reference(backup)) : nothing}
    ${operatesAllVms(me) ? clone(vm, backup) : nothing}`, test);
};

const consistency = (/** @type {Backup} */ { freezeHeld }) => (freezeHeld ? ', file systems frozen' : freezeHeld === false ? ', crash-consistent' : '');

/** @type {Record<string, string>} */
const PROBLEMS = { SAVED: 'Damaged', FAILED: 'Failed', UNAVAILABLE: 'Unavailable', MISSING: 'Missing' };

/** @type {(vm: string, me: Session, backup: Backup, actions: unknown, test?: RestoreTest) => unknown} */
export const backupItem = (vm, me, backup, actions, test) => {
  const kind = backup.snapshot ? 'Snapshot' : backup.parent ? 'Incremental backup' : 'Full backup';
  if (backup.state === 'SAVING') return item(backup.name, `${kind}, ${time(backup.created)}, being saved`, nothing);
  return item(
    backup.name,
    html`${kind}, ${time(backup.created)}${consistency(backup)}${backup.servers.length ? `, ${bytes(backup.bytes)}, on ${backup.servers.join(', ')}` : ''}
      ${backup.problem ? html`<span class="refusal">✕ ${PROBLEMS[backup.state]}: ${explain(backup.problem)}</span>` : nothing}
      ${test ? testResult(test) : nothing}
      ${backup.sourceDoubt ? html`<span class="refusal">Doubtful, because ${backup.sourceDoubt}.</span>` : nothing}`,
    html`${backup.problem ? nothing : actions}
    ${me.files && !backup.problem ? html`<a class="button" href=${filesLink({ vm, vmId: backup.vmId, backup: backup.folder, path: '', after: '' })}>Browse files</a>` : nothing}
    ${(backup.snapshot ? mayOrder(me) : operatesAllVms(me)) ? button('Remove', {
    title: `Remove ${backup.name}?`, method: 'DELETE', path: pathOf(vm, backup),
    text: 'This cannot be undone. Its space is freed once no later one depends on it.',
  }) : nothing}`,
  );
};
