// The sections of the backups page that show jobs, their targets, and the VMs without a backup.
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { item, items, operatesAllVms } from './ui.js';
import { time } from './words.js';
/** @import { Session } from './types.js' */

/**
 * @typedef {{name: string, directory: string, repository: string | null, credentials: string | null}} Target
 * @typedef {{began: string, ended: string, remark: string} | null} Attempt
 * @typedef {{vm: string, saved: Attempt, failed: Attempt, copied: Attempt, copyFailed: Attempt}} VmResult
 * @typedef {{name: string, target: string, tag: string | null, everyHours: number, at: string, zone: string,
 *   keepLast: number, keepDaily: number, keepWeekly: number, keepMonthly: number, vms: VmResult[]}} Job
 * @typedef {{vm: string, hasBackup: boolean, reason: string}} MissingVm
 */

/** @type {(jobs: Job[], targets: Target[], missing: MissingVm[], me: Session) => unknown} */
export const jobSections = (jobs, targets, missing, me) => html`
  <section id="missing"><h2>VMs without regular backups</h2>
    ${items(missing.map(missingItem), 'Every VM has a backup, and a job or schedule.')}</section>
  <section id="jobs"><h2>Jobs</h2>
    ${items(jobs.map((job) => jobItem(job, me)), 'There are no backup jobs. To add one, run: belay backup job set')}</section>
  <section id="targets"><h2>Targets</h2>
    ${items(targets.map(targetItem), 'There are no targets. To add one, run: belay backup target set')}</section>`;

const missingItem = (/** @type {MissingVm} */ { vm, hasBackup, reason }) =>
  item(vm, `${hasBackup ? 'It has a backup.' : 'It has no backup.'} ${reason}`, html`<a class="button" href="#/vm/${vm}">Open VM</a>`);

const targetItem = (/** @type {Target} */ { name, directory, repository }) =>
  item(name, `${directory}, ${repository ? `copied to ${repository}` : 'without an off-site copy'}`, nothing);

/** @type {(job: Job, me: Session) => unknown} */
const jobItem = (job, me) => item(
  job.name,
  html`${job.tag ? `VMs tagged ${job.tag}` : 'All VMs'} to ${job.target},
    ${job.everyHours === 24 ? 'daily at' : `every ${job.everyHours} h from`} ${job.at} (${job.zone}).
    Keeps the last ${job.keepLast}, and ${job.keepDaily} daily, ${job.keepWeekly} weekly and ${job.keepMonthly} monthly.
    ${job.vms.length ? job.vms.map(resultLine) : html`<span class="refusal">It selects no VM.</span>`}`,
  operatesAllVms(me) ? jobButtons(job.name) : nothing,
);

const resultLine = (/** @type {VmResult} */ { vm, saved, failed, copied, copyFailed }) => html`<br><a href="#/vm/${vm}">${vm}</a>:
  ${saved ? `saved ${time(saved.began)}` : 'not saved yet'}${copied ? `, copied off site ${time(copied.ended)}` : ''}.
  ${failed ? html`<span class="refusal">✕ Failed: ${failed.remark}</span>` : nothing}
  ${copyFailed ? html`<span class="refusal">✕ Off-site copy failed: ${copyFailed.remark}</span>` : nothing}`;

const jobButtons = (/** @type {string} */ name) => html`
  ${button('Run now', { title: `Run ${name} now?`, text: 'Its VMs are backed up one at a time.', path: `backup-jobs/${name}/run` })}
  ${button('Remove job', { title: `Remove ${name}?`, text: 'Existing backups are kept.', method: 'DELETE', path: `backup-jobs/${name}` })}`;
