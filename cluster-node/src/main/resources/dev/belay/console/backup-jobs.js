// The sections of the backups page that show jobs, their targets, and the VMs without a backup.
import { send } from './cluster.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { button, given, plain, warnings } from './orders.js';
import { testResult } from './restore-tests.js';
import { item, items, operatesAllVms } from './ui.js';
import { plural, time } from './words.js';
/** @import { Input, Values } from './orders.js' */
/** @import { RestoreTest } from './restore-tests.js' */
/** @import { Session } from './types.js' */

/**
 * @typedef {{name: string, directory: string, repository: string | null, credentials: string | null, protection?: string, warnings?: string[]}} Target
 * @typedef {{began: string, ended: string, remark: string, pruningFailed?: boolean} | null} Attempt
 * @typedef {{vm: string, saved: Attempt, failed: Attempt, copied: Attempt, copyFailed: Attempt, verified?: Attempt, verifyFailed?: Attempt, damaged?: number, savedRemoved?: boolean, tested?: ?RestoreTest, nextTest?: ?string}} VmResult
 * @typedef {{name: string, target: string, tag: string | null, everyHours: number, at: string, zone: string,
 *   keepLast: number, keepDaily: number, keepWeekly: number, keepMonthly: number, verifyEveryDays?: number, testEveryDays?: number, vms: VmResult[], warnings?: string[]}} Job
 * @typedef {{vm: string, hasBackup: boolean, reason: string}} MissingVm
 */

/** Longer lists are collapsed. */
const SHOWN = 5;

/** @type {(jobs: Job[], targets: Target[], missing: MissingVm[], me: Session) => unknown} */
export const jobSections = (jobs, targets, missing, me) => html`
  <section id="jobs"><h2>Jobs</h2>
    ${items(jobs.map((job) => jobItem(job, targets, me)), targets.length ? 'There are no backup jobs.' : 'There are no backup jobs. A job needs a target.')}
    ${operatesAllVms(me) && targets.length ? html`<p class="actions">${editJob(targets, jobs)}</p>` : nothing}</section>
  <section id="targets"><h2>Targets</h2>
    ${items(targets.map((target) => targetItem(target, me)), 'There are no targets.')}
    ${me.role === 'ADMIN' ? html`<p class="actions">${editTarget(targets)}</p>` : nothing}</section>
  <section id="missing"><h2>VMs without regular backups</h2>
    ${items(missing.slice(0, SHOWN).map(missingItem), 'Every VM has a backup, and a job or schedule.')}
    ${missing.length > SHOWN ? html`<details><summary>${missing.length - SHOWN} more</summary>${items(missing.slice(SHOWN).map(missingItem), '')}</details>` : nothing}</section>`;

const missingItem = (/** @type {MissingVm} */ { vm, hasBackup, reason }) =>
  item(html`<a href="#/vm/${vm}/backups">${vm}</a>`, `${hasBackup ? 'It has a backup.' : 'It has no backup.'} ${reason}`);

/** @type {Record<string, unknown>} */
const PROTECTION = {
  NONE: 'The servers can delete those copies.',
  UNCHECKED: 'Its protection is checked with the next copy.',
  PROTECTED: 'Protected: it refuses deletions.',
  UNPROTECTED: html`<span class="refusal">✕ Not protected: it did not refuse a deletion.</span>`,
};

/** @type {(target: Target, me: Session) => unknown} */
const targetItem = (target, me) => item(
  target.name,
  html`${target.directory}, ${target.repository ? html`copied to ${target.repository}. ${PROTECTION[target.protection ?? 'NONE']}` : 'without an off-site copy'}`,
  me.role === 'ADMIN' ? html`${editTarget([], target)}
    ${button('Remove target', { title: `Remove ${target.name}?`, text: 'Its backups are kept.', method: 'DELETE', path: `backup-targets/${target.name}` })}` : nothing,
);

/** @type {(job: Job, targets: Target[], me: Session) => unknown} */
const jobItem = (job, targets, me) => item(
  job.name,
  html`${job.tag ? `VMs tagged ${job.tag}` : 'All VMs'} to ${job.target},
    ${job.everyHours === 24 ? 'daily at' : `every ${job.everyHours} h from`} ${job.at} (${job.zone}).
    Keeps the last ${job.keepLast}, and ${job.keepDaily} daily, ${job.keepWeekly} weekly and ${job.keepMonthly} monthly.
    ${job.verifyEveryDays ? `Verifies each backup every ${plural(job.verifyEveryDays, 'day')}.` : 'Never verifies its backups.'}
    ${job.testEveryDays ? `Tests a restore every ${plural(job.testEveryDays, 'day')}.` : nothing}
    ${job.vms.length ? results(job.vms) : html`<span class="refusal">It selects no VM.</span>`}
    ${job.warnings?.map((text) => html`<div class="refusal">${explain(text)}</div>`)}`,
  operatesAllVms(me) ? html`
    ${button('Run now', { title: `Run ${job.name} now?`, text: 'Its VMs are backed up one at a time.', path: `backup-jobs/${job.name}/run` })}
    ${editJob(targets, [], job)}
    ${button('Remove job', { title: `Remove ${job.name}?`, text: `Existing backups are kept.${job.vms.length ? ` Its backups of ${plural(job.vms.length, 'VM')} end.` : ''}`, method: 'DELETE', path: `backup-jobs/${job.name}` })}` : nothing,
);

/** Failures are always shown. */
function results(/** @type {VmResult[]} */ vms) {
  if (vms.length <= SHOWN) return vms.map(resultLine);
  const failures = vms.filter(({ saved, copied, failed, copyFailed, verifyFailed, damaged, savedRemoved, tested }) =>
    warningOf(saved?.remark ?? '') || copied?.pruningFailed || failed || copyFailed || verifyFailed || damaged || savedRemoved || (tested && tested.outcome !== 'PASSED'));
  return html`${failures.map(resultLine)}<details><summary>${vms.filter(({ saved, savedRemoved }) => saved && !savedRemoved).length} of ${plural(vms.length, 'VM')} saved</summary>
    ${vms.filter((vm) => !failures.includes(vm)).map(resultLine)}</details>`;
}

/** A remark names the server, any warnings, and what retention has removed. */
const warningOf = (/** @type {string} */ remark) => remark.replace(/^On [\w-]+(: )?/, '').replace(/(^|; )removed [^;]*$/, '');

const resultLine = (/** @type {VmResult} */ { vm, saved, failed, copied, copyFailed, verified, verifyFailed, damaged, savedRemoved, tested, nextTest }) => html`<div><a href="#/vm/${vm}/backups">${vm}</a>:
  ${saved && !savedRemoved ? `saved ${time(saved.began)}` : saved ? `last run ${time(saved.began)}` : 'not saved yet'}${copied ? `, copied off site ${time(copied.ended)}` : ''}${verified ? `, due backups checked ${time(verified.ended)}` : ''}.
  ${saved && !savedRemoved && warningOf(saved.remark) ? html`<span class="refusal">Warning: ${explain(warningOf(saved.remark).replace(/\.?$/, '.'))}</span>` : nothing}
  ${copied?.pruningFailed ? html`<span class="refusal">✕ Off site: ${explain(warningOf(copied.remark))}</span>` : nothing}
  ${failed ? html`<span class="refusal">✕ Failed: ${explain(failed.remark)}</span>` : nothing}
  ${copyFailed ? html`<span class="refusal">✕ Off-site copy failed: ${explain(copyFailed.remark)}</span>` : nothing}
  ${savedRemoved ? html`<span class="refusal">✕ That backup was removed</span>` : nothing}
  ${damaged ? html`<span class="refusal">✕ ${plural(damaged, 'damaged backup')}</span>` : nothing}
  ${tested ? testResult(tested) : nothing}
  ${nextTest ? `Next restore test: ${time(nextTest)}.` : nothing}
  ${verifyFailed ? html`<span class="refusal">✕ Verification failed: ${explain(verifyFailed.remark)}</span>` : nothing}</div>`;

/**
 * The dialog that adds or changes a job or target.
 *
 * @type {(kind: string, text: string, inputs: Input[], taken: {name: string}[], existing?: {name: string}) => unknown}
 */
const settingsButton = (kind, text, inputs, taken, existing) => button(existing ? `Edit ${kind}` : `Add ${kind}`, {
  title: existing ? `Edit ${existing.name}` : `Add a backup ${kind}`, label: 'Save', text,
  inputs: [
    { label: 'Name', name: 'name', now: existing?.name, isFixed: Boolean(existing), isRequired: true },
    ...inputs.map((input) => (existing ? { ...input, now: `${/** @type {Values} */ (existing)[input.name] ?? ''}` } : input)),
  ],
  run: async ({ name, ...values }) => (taken.some((other) => other.name === name)
    ? { problem: { detail: `There is already a ${kind} named ${name}.`, hint: 'Choose another name.' } }
    : send('PUT', `backup-${kind}s/${encodeURIComponent(name)}`, given(values))),
  result: (/** @type {(Target | Job)[]} */ all) => {
    const isSaved = (/** @type {string} */ name) => (existing ? name === existing.name : taken.every((other) => other.name !== name));
    return warnings(all.find(({ name }) => isSaved(name)));
  },
});

/** @type {(taken: Target[], target?: Target) => unknown} */
const editTarget = (taken, target) => settingsButton('target', 'Use storage that all servers share, such as an NFS mount.', [
  { label: 'Directory on the servers', name: 'directory', placeholder: 'such as /backup', isRequired: true },
  { label: 'restic repository for an off-site copy', name: 'repository', placeholder: 'none' },
  { label: 'File on the servers with its credentials', name: 'credentials', placeholder: 'such as /etc/belay/offsite.env' },
  { label: 'Old off-site copies', name: 'appendOnly', choices: () => [['false', 'Removed by the jobs'], ['true', 'Kept: the repository is append-only']] },
], taken, target);

/** @type {(targets: Target[], taken: Job[], job?: Job) => unknown} */
const editJob = (targets, taken, job) => settingsButton('job', 'A new or changed job runs at once.', [
  { label: 'Target', name: 'target', choices: () => plain(targets.map(({ name }) => name)) },
  { label: 'Only VMs with this tag', name: 'tag', placeholder: 'all VMs' },
  { label: 'Interval', name: 'everyHours', now: '24', choices: () => [24, 12, 8, 6, 4, 3, 2, 1].map((hours) => [`${hours}`, hours === 24 ? 'Daily' : `Every ${plural(hours, 'hour')}`]) },
  { label: 'Time', name: 'at', type: 'time', now: '03:00' },
  { label: 'Time zone', name: 'zone', now: Intl.DateTimeFormat().resolvedOptions().timeZone },
  { label: 'Keep the last', name: 'keepLast', placeholder: "one day's" },
  { label: 'Keep daily', name: 'keepDaily', now: '7' },
  { label: 'Keep weekly', name: 'keepWeekly', now: '4' },
  { label: 'Keep monthly', name: 'keepMonthly', now: '3' },
  { label: 'Days between verifications (0 for never)', name: 'verifyEveryDays', placeholder: '30' },
  { label: 'Days between restore tests (0 for never)', name: 'testEveryDays', placeholder: '0' },
], taken, job && withDefaultKeepLast(job));

/** An empty field follows the interval, so that a job that becomes hourly still keeps a day. */
const withDefaultKeepLast = (/** @type {Job} */ job) => ({ ...job, keepLast: job.keepLast === 24 / job.everyHours ? null : job.keepLast });
