// The actions on one VM, and the buttons and menus at the top of its page.
import { latest, loaded } from './background.js';
import { cluster, send } from './cluster.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { menu } from './menu.js';
import { button, plain } from './orders.js';
import { mayOrder } from './ui.js';
import { isLost, levels } from './words.js';
/** @import { Input, Order } from './orders.js' */
/** @import { CopySurvey, NodeLine, Overview, Session, Vm } from './types.js' */

/** Each forecast measures the guest and the link. */
const FORECAST_REFRESH_MS = 60_000;

const ABRUPT = 'The guest will not shut down cleanly. Data not yet written to disk will be lost.';

/** Each takes the VM's name, or a phrase such as "3 VMs" for the title of a bulk action. @satisfies {Record<string, (name: string) => Order>} */
export const power = {
  start: (name) => ({ label: 'Start', title: `Start ${name}?`, text: 'Belay selects the server automatically.', path: `vms/${name}/start` }),
  shutDown: (name) => ({ label: 'Shut down', title: `Shut down ${name}?`, text: 'If the guest does not shut down in time, the VM is powered off.', path: `vms/${name}/stop`, isDangerous: true }),
  reboot: (name) => ({ label: 'Reboot', title: `Reboot ${name}?`, text: 'The guest will shut down cleanly and start again, with any pending changes.', path: `vms/${name}/reboot`, isDangerous: true }),
  powerOff: (name) => ({ label: 'Power off', title: `Power off ${name}?`, text: ABRUPT, path: `vms/${name}/stop?kill=true`, isDangerous: true }),
  reset: (name) => ({ label: 'Reset', title: `Reset ${name}?`, text: ABRUPT, path: `vms/${name}/reboot?kill=true`, isDangerous: true }),
};

/**
 * Sends a change that is derived from the VM's current settings. It fails if someone else changes them meanwhile.
 *
 * @type {(method: string, name: string, change: (vm: Vm) => object) => Promise<import('./orders.js').Outcome>}
 */
export async function update(method, name, change) {
  const response = await fetch(`api/v1/vms/${name}`, { signal: AbortSignal.timeout(15_000) }).catch(() => null);
  if (!response?.ok) return { problem: { detail: 'Cannot read the VM.', hint: 'Nothing was changed.' } };
  return send(method, `vms/${name}`, change(await response.json()), { 'If-Match': response.headers.get('ETag') ?? '*' });
}

export const buttonFor = (/** @type {Order} */ order) => button(order.label ?? '', order);

/** @type {(now?: string, isAdopted?: boolean) => Input} */
export const levelInput = (now, isAdopted) => ({
  label: 'Level', name: 'level', now,
  choices: () => Object.entries(levels).filter(([one]) => !isAdopted || one !== 'SYSTEM').map(([one, what]) => [one.toLowerCase(), `${one.toLowerCase()}: ${what}`]),
});

/** @type {(nodes: NodeLine[], current?: ?string) => Input} */
export const targetInput = (nodes, current) => ({
  label: 'Target server', name: 'to',
  choices: () => [['', 'The best one'], ...plain(nodes.filter((node) => node.role === 'server' && node.name !== current && !isLost(node)).map((node) => node.name))],
});

/** @type {(name: string) => Order} */
export const discardPending = (name) => ({
  label: 'Discard changes', title: `Discard the pending changes of ${name}?`, text: 'The VM keeps the hardware that it is running with.', method: 'DELETE', path: `vms/${name}/pending`,
});

/**
 * No repair is preselected, because Belay cannot tell which copy is right.
 *
 * @type {(name: string, mustChoose?: boolean) => Order}
 */
export const verify = (name, mustChoose = false) => ({
  label: 'Verify disks', title: `Verify the disks of ${name}?`,
  text: 'Both copies are read completely, and the VM keeps running. A repair rewrites unreadable sectors from the other copy. Where both are readable, the chosen copy wins, and what it overwrites is saved first. If the VM does not run on the winning copy, reboot it afterward, because it may have cached the old data.',
  inputs: [{
    label: 'If the copies differ', name: 'query', isRequired: true,
    choices: () => [...(mustChoose ? [['', 'Choose the copy that wins']] : []), ['repair=false', 'Only report it'], ...repairChoices(name, mustChoose)],
  }],
  run: ({ query }) => send('POST', `vms/${name}/verify?${query}`),
});

/** Each value is a query string. @type {(name: string, mustChoose: boolean) => string[][]} */
function repairChoices(name, mustChoose) {
  /** @type {Overview | undefined} */
  const overview = cluster.answers?.overview;
  const { primary, secondary } = overview?.vms.find((vm) => vm.name === name) ?? {};
  if (!primary || !secondary) return [];
  const fromServer = [primary, secondary].sort().map((server) =>
    [`${new URLSearchParams({ copyOn: server })}`, `Repair from the copy on ${server}${server === primary ? ', where the VM runs' : ''}`]);
  // A cluster refuses copyOn until its update is final.
  return mustChoose ? fromServer : [['repair=true', 'Repair from the sound copy, or else from the VM\'s own'], ...fromServer];
}

/** @type {(name: string) => Order} */
export const confirmData = (name) => ({
  label: 'Confirm data', title: `Is the data of ${name} right?`, path: `vms/${name}/confirm-data`, isDangerous: true,
  text: 'Check the file systems and data in the guest first. New backups are then trusted again, so retention may remove those from before the damage.',
});

/** The servers are asked about their copies only while the dialog is open. @type {(name: string) => Order} */
export const startFromCopy = (name) => {
  const path = `vms/${name}/outdated-copies?all=true`;
  return {
    label: 'Start from chosen copy', title: `Start ${name} from a copy of your choice?`, path: `vms/${name}/start`, isDangerous: true,
    text: 'The copy is used as it is, even if it was edited or damaged. The VM will no longer use its other copies, even if their servers return. Their files are kept.',
    content: () => loaded(path, (/** @type {CopySurvey} */ { refusal, copies }) => html`
      ${refusal ? html`<p class="refusal">${explain(refusal)}</p>` : nothing}
      ${copies.map((copy) => html`<p>${explain(copy.explanation)}</p>`)}`),
    inputs: [{ label: 'Use the copy on', name: 'copyOn', choices: () => [['', 'Choose a server'], ...usableCopies(latest(path))], isRequired: true }],
  };
};

const usableCopies = (/** @type {CopySurvey | undefined} */ survey) => plain((survey?.copies ?? []).filter((copy) => copy.usable).map((copy) => copy.server));

const mayChooseCopy = (/** @type {Vm} */ { state, disks }) => ['Waiting', 'BackingOff', 'Stopped'].includes(state) && disks.some((disk) => disk.kind === 'MIRRORED');

/** @type {(vm: Vm, overview: Overview, me: Session, own: {edit: unknown, remove: unknown}) => unknown} */
export function actionBar(vm, overview, me, { edit, remove }) {
  const hasScreen = mayOrder(me) && vm.screen && vm.primary && !vm.adopted;
  const terminal = vm.adopted ? nothing : html`<a class="button" href="#/terminal/${vm.name}">Serial console</a>`;
  if (!mayOrder(me)) return html`<div class="actions">${terminal}</div>`;
  const isOff = vm.state === 'Stopped';
  const primary = isOff ? button('Start', power.start(vm.name), 'primary')
    : hasScreen ? html`<a class="button primary" href="#/screen/${vm.name}">Screen</a>` : nothing;
  return html`<div class="actions">${primary} ${terminal}
    ${isOff ? nothing : menu('Power', [vm.desired === 'RUNNING' && vm.state !== 'Stopping' ? buttonFor(power.shutDown(vm.name)) : nothing,
    ...[power.reboot, power.powerOff, power.reset].map((order) => buttonFor(order(vm.name)))])}
    ${menu('More', [edit, ...placementEntries(vm, overview.nodes), ...diskEntries(vm), ...(vm.adopted ? libvirtEntries(vm, overview.node, me) : [rename(vm)]), isOff ? remove : nothing])}
    ${outdatedCopies(vm)}</div>`;
}

/** A VM that cannot run in lockstep has no forecast, and saving that level explains why. */
function lockstepForecast(/** @type {string} */ name) {
  const summary = latest(`vms/${name}/lockstep-forecast`, FORECAST_REFRESH_MS)?.summary;
  return summary ? html`<p role="status"><strong>Forecast for level system:</strong> ${summary}</p>` : nothing;
}

/** @type {(vm: Vm, nodes: NodeLine[]) => unknown[]} */
const placementEntries = ({ name, state, level, primary, secondary, adopted }, nodes) => [
  button('Change protection level', {
    title: `Protection level for ${name}`, label: 'Save', text: `Current level: ${level.toLowerCase()}.`, path: `vms/${name}/protect`, inputs: [levelInput(level.toLowerCase(), Boolean(adopted))],
    content: () => (state === 'Running' && !adopted ? lockstepForecast(name) : nothing),
  }),
  state === 'Lockstep' ? button('Switch over', {
    title: `Switch ${name} over to ${secondary}?`, text: `Clients may notice a brief delay. Server ${primary} becomes the secondary.`, path: `vms/${name}/switchover`,
  }) : nothing,
  state === 'Running' ? button('Migrate', {
    title: `Live-migrate ${name}?`, text: 'The VM keeps running. Clients may notice a brief delay.', path: `vms/${name}/move`, inputs: [targetInput(nodes, primary)],
  }) : nothing,
];

/** @type {(vm: Vm) => unknown[]} */
const diskEntries = (vm) => [
  ['Running', 'Lockstep'].includes(vm.state) && vm.secondary && vm.disks.some((disk) => disk.kind === 'MIRRORED')
    ? buttonFor(verify(vm.name, Boolean(vm.diskCopies?.differingServers.length))) : nothing,
  mayChooseCopy(vm) ? buttonFor(startFromCopy(vm.name)) : nothing,
];

const rename = (/** @type {Vm} */ { name, state }) => button('Rename', {
  title: `Rename ${name}`, inputs: [{ label: 'New name', name: 'to', now: name, isRequired: true }],
  text: `${state === 'Stopped' ? '' : 'Shut the VM down first. '}It keeps its disks, hardware, snapshots and backups.`,
  run: async ({ to }) => {
    const outcome = await send('POST', `vms/${name}/rename?${new URLSearchParams({ to })}`);
    // A change of the address would close the dialog with its warnings.
    if (!outcome.problem) history.replaceState(null, '', `#/vm/${outcome.answer.name}`);
    return outcome;
  },
});

/** Both act on the libvirt of the node that serves the page. @type {(vm: Vm, node: string, me: Session) => unknown[]} */
const libvirtEntries = ({ name, state }, node, me) => (me.role === 'ADMIN' && state === 'Stopped' ? [
  button('Reload from libvirt', {
    title: `Take over the definition of ${name} on ${node}?`, text: 'If you edited it on another server, open the console of that server instead.', path: `vms/${name}/from-libvirt`,
  }),
  button('Release to libvirt', {
    title: `Give ${name} back to libvirt on ${node}?`, text: 'Belay no longer protects it.', path: `vms/${name}/release`, isDangerous: true,
  }),
] : []);

/** Offers a way out if the VM's up-to-date disks are lost. */
function outdatedCopies(/** @type {Vm} */ vm) {
  const { name } = vm;
  /** @type {?CopySurvey} */
  const survey = mayChooseCopy(vm) ? latest(`vms/${name}/outdated-copies`) : null;
  return survey && !survey.refusal ? button('Start from outdated copy', {
    title: `Start ${name} from an outdated copy?`, path: `vms/${name}/start`, isDangerous: true,
    text: `${survey.copies.map((copy) => copy.explanation).join(' ')} The VM will no longer use its other copies, even if their servers return. Their files are kept.`,
    inputs: [{ label: 'Use the copy on', name: 'fromOutdatedCopy', choices: () => usableCopies(survey), isRequired: true }],
  }) : nothing;
}
