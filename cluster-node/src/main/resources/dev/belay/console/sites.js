// The page with the other sites, and with the VMs that have a standby at one of the two.
import { loaded } from './background.js';
import { send } from './cluster.js';
import { explain } from './explain.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { button, plain } from './orders.js';
import { currentTasks } from './tasks.js';
import { item, items, mayOrder, split } from './ui.js';
import { time } from './words.js';
/** @import { Input, Values } from './orders.js' */
/** @import { Page, Session, Task } from './types.js' */

/**
 * @typedef {{name: string, paired: boolean, networks: string[], files: string[], limitMbit: number, contactAt: ?string, problem: string}} Site
 * @typedef {{sentence: string, vms: {vm: string, recoverable: boolean, explanation: string}[], warnings: string[]}} SiteForecast
 *
 * @typedef {object} Replication
 * @property {string} name
 * @property {string} site
 * @property {'SOURCE' | 'RELEASING' | 'RETIRING' | 'STANDBY' | 'TAKING_OVER'} role
 * @property {number} everySeconds
 * @property {?string} pointAt
 * @property {?number} ageSeconds
 * @property {boolean} tooOld
 * @property {?number} percent
 * @property {string} problem
 * @property {string} takeoverFailure
 * @property {boolean} waitsForSite
 */

const ROLES = {
  SOURCE: 'Has a standby at', RELEASING: 'Being handed over to', RETIRING: 'Becoming the standby of', STANDBY: 'The standby of', TAKING_OVER: 'Being taken over from',
};
/** @type {Input} */
const NAME = { label: 'A name for the other site', name: 'name', isRequired: true };

export const needs = () => ({ sites: 'sites', replications: 'replications', tasks: 'tasks' });

/** @param {Page & {sites: Site[], replications: Replication[], tasks: Task[]}} page */
export function view({ overview, me, sites, replications, tasks }) {
  const paired = sites.filter((site) => site.paired).map((site) => site.name);
  const others = overview.vms.map((vm) => vm.name).filter((vm) => !replications.some(({ name }) => name === vm));
  return html`${headline('quiet', '≡', 'Sites', "A standby at a second site lets you run a VM there if this one's server room is lost.")}
    ${currentTasks(tasks.filter((task) => task.operation === 'testStandby'), me)}
    <section id="sites"><h2>Other sites</h2>${items(sites.map((site) => siteItem(site, replications, me)), 'No other site is paired.')}
      ${me.role === 'ADMIN' ? html`<p class="actions">${invite()} ${accept()}</p>` : nothing}</section>
    <section id="replications"><h2>Replicated VMs</h2>${items(replications.map((vm) => replicationItem(vm, me)), 'No VM is replicated.')}
      ${mayOrder(me) && paired.length && others.length ? html`<p class="actions">${replicate('Replicate a VM', others, paired)}</p>` : nothing}</section>
    ${paired.map(forecast)}`;
}

export const deleteStandby = (/** @type {string} */ name) => button('Delete standby', {
  title: `Delete the standby of ${name}?`, text: 'Its disks are deleted too. Unless the source has stopped the replication, it is copied again.', method: 'DELETE', path: `vms/${name}?force=true`,
});

const duration = (/** @type {number} */ seconds) => (seconds < 120 ? `${seconds} s` : seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`);

/** @type {(site?: Site) => Input[]} */
const settingsInputs = (site) => [
  { label: 'Bridges, as HERE=THERE', name: 'networks', now: site?.networks.join(', '), placeholder: 'br0=br1' },
  { label: 'Files or directories that its VMs may use', name: 'files', now: site?.files.join(', ') },
  { label: 'Bandwidth limit in Mbit/s', name: 'limitMbit', now: `${site?.limitMbit || ''}`, placeholder: 'None' },
];

/** A limit that is no number is sent as text, so that the node explains the mistake. */
const settings = (/** @type {Values} */ { networks, files, limitMbit }) =>
  ({ networks: split(networks), files: split(files), limitMbit: /^\d*$/.test(limitMbit) ? Number(limitMbit) : limitMbit });

const invite = () => button('Invite a site', {
  title: 'Invite another site', text: 'Its admin accepts the invitation there.', inputs: [NAME, ...settingsInputs()],
  run: (values) => send('POST', `sites/${encodeURIComponent(values.name)}/invitation`, settings(values)),
  result: ({ invitation, expires }) => html`<p>Keep the invitation secret. It works once, until ${time(expires)}.</p><pre class="copy">${invitation}</pre>`,
});

const accept = () => button('Accept an invitation', {
  title: 'Pair with another site', label: 'Pair', text: 'Each site can then keep standbys of the other\'s VMs.',
  inputs: [NAME, { label: 'Invitation', name: 'invitation', type: 'lines', isRequired: true }, ...settingsInputs()],
  run: (values) => send('PUT', `sites/${encodeURIComponent(values.name)}`, { ...settings(values), invitation: values.invitation.trim() }),
});

/** @type {(site: Site, replications: Replication[], me: Session) => unknown} */
function siteItem(site, replications, me) {
  const { name } = site;
  const standbys = replications.filter((vm) => vm.site === name && vm.role === 'STANDBY');
  const state = !site.paired ? 'Invited.' : site.problem ? html`<span class="refusal">✕ ${site.problem}.</span>` : site.contactAt ? '✓ Connected.' : 'Connecting…';
  return item(name, state, me.role === 'ADMIN' ? html`
    ${standbys.length ? takeover('Take over all', `sites/${name}/takeover`, standbys) : nothing}
    ${button('Settings', { title: `Settings for site ${name}`, label: 'Save', text: '', method: 'PUT', path: `sites/${name}`, inputs: settingsInputs(site), body: settings })}
    ${button('Remove site', {
      title: `End the pairing with ${name}?`, text: 'Standbys and their disks are kept.', method: 'DELETE', path: `sites/${name}`,
      inputs: [{ label: 'If VMs are still shared', name: 'force', choices: () => [['false', 'Change nothing'], ['true', 'Remove it anyway: it is gone for good, and runs none of them']] }],
    })}` : nothing);
}

/** @type {(label: string, vms: string[], sites: string[], seconds?: number) => unknown} */
const replicate = (label, vms, sites, seconds = 300) => button(label, {
  title: 'Keep a standby at another site', label: 'Replicate', text: 'After the first copy, only changed blocks travel.',
  inputs: [
    { label: 'VM', name: 'vm', choices: () => plain(vms) },
    { label: 'Site', name: 'to', choices: () => plain(sites) },
    { label: 'Every', name: 'every', now: `${seconds}`, choices: () => [...new Set([seconds, 60, 300, 900, 3600, 86_400])].sort((a, b) => a - b).map((one) => [`${one}`, duration(one)]) },
  ],
  run: ({ vm, to, every }) => send('PUT', `replications/${vm}`, { to, everySeconds: Number(every) }),
});

/** @type {(label: string, path: string, vms: Replication[]) => unknown} */
const takeover = (label, path, vms) => button(label, {
  title: `Take over ${vms.length === 1 ? vms[0].name : `${vms.length} VMs`} from site ${vms[0].site}?`, label: 'Take over', path, isDangerous: true,
  text: 'If the source is up, it shuts the VM down, and no write is lost. If you confirm that it is off while it is only cut off, the VM runs twice.',
  content: vms.map((vm) => html`<p>Without its source, ${vm.name} ${vm.pointAt ? `goes back to ${time(vm.pointAt)}, and loses all later writes` : 'cannot start'}.</p>`),
  inputs: [{ label: 'The source', name: 'sourceIsOff', choices: () => [['false', 'Is up'], ['true', 'Is off: I confirm that all of its servers are powered off']] }],
});

/** @type {(vm: Replication, me: Session) => unknown} */
export function replicationItem(vm, me) {
  const point = vm.pointAt ? `${vm.tooOld ? 'Too old: its' : 'Its'} newest point is from ${time(vm.pointAt)}, ${duration(vm.ageSeconds ?? 0)} ago.` : 'No point is known yet.';
  return item(html`<a href="#/vm/${vm.name}">${vm.name}</a>`, html`${ROLES[vm.role]} site ${vm.site}.
    ${vm.everySeconds ? `Updated every ${duration(vm.everySeconds)}.` : 'Replication is stopped.'}
    <span class=${vm.tooOld ? 'refusal' : ''}>${point}</span>
    ${vm.percent === null ? nothing : `Transfer: ${vm.percent}%.`}
    ${vm.problem ? html`<span class="refusal">${explain(`${vm.problem}.`)}</span>` : nothing}
    ${vm.takeoverFailure ? html`The last takeover was given up: ${explain(`${vm.takeoverFailure}.`)}` : nothing}`, mayOrder(me) ? actions(vm, me.role === 'ADMIN') : nothing);
}

/** @type {(vm: Replication, isAdmin: boolean) => unknown} */
function actions(vm, isAdmin) {
  const { name, site, role, everySeconds } = vm;
  const path = `replications/${name}`;
  if (role === 'STANDBY') {
    return html`${button('Test', { title: `Test the standby of ${name}?`, text: 'It boots without a network, and must pass its health check. Replication goes on.', path: `${path}/test` })}
      ${isAdmin ? takeover('Take over', `${path}/takeover`, [vm]) : nothing}`;
  }
  if (role === 'SOURCE') {
    return html`${isAdmin && vm.waitsForSite ? button('Start anyway', {
      title: `Start ${name} without site ${site}?`, text: 'If that site has taken it over, the VM then runs twice.', path: `${path}/claim`, isDangerous: true,
    }) : nothing}
      ${replicate(everySeconds ? 'Change interval' : 'Resume', [name], [site], everySeconds || undefined)}
      ${everySeconds ? button('Stop replicating', { title: `Stop replicating ${name}?`, text: `Site ${site} keeps the standby until it is deleted there.`, method: 'DELETE', path }) : nothing}`;
  }
  return isAdmin && role !== 'RETIRING' ? button('Cancel takeover', { title: `Cancel the takeover of ${name}?`, text: 'The VM stays at its source.', method: 'DELETE', path: `${path}/takeover` }) : nothing;
}

const forecast = (/** @type {string} */ site) => html`<section class="site-forecast"><h2>What if ${site} fails</h2>
  ${loaded(`sites/${site}/what-if`, (/** @type {SiteForecast} */ { sentence, vms, warnings }) => html`<p>${sentence}.</p>
    ${vms.map((vm) => html`<p class=${vm.recoverable ? 'soft' : 'refusal'}>${vm.vm} ${vm.explanation}.</p>`)}
    ${warnings.map((text) => html`<p class="refusal">${text}</p>`)}`)}</section>`;
