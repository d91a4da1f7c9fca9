import { latest } from './background.js';
import { backups, deleteButton } from './backups.js';
import { change } from './change.js';
import { devices } from './devices.js';
import { html, nothing } from './lit-html.js';
import { load } from './load.js';
import { map, said } from './map.js';
import { button, plain } from './orders.js';
import { headline } from './overview.js';
import { timeline } from './timeline.js';
import { mayOrder } from './ui.js';
import { gib, isLost, levels, plural, seconds } from './words.js';

export const needs = (name) => {
  const path = `vms/${encodeURIComponent(name)}`;
  return { vm: path, failovers: `${path}/failovers`, tasks: 'tasks', plans: 'backups' };
};

export function view({ overview: { nodes, vms }, me, vm, failovers, tasks, plans, name }) {
  const line = vms.find((each) => each.name === name);
  if (!vm || !line) return headline('quiet', '?', `VM ${name} not found`, 'It may have been deleted.');
  const { sign, word, tone } = said(line);
  return html`
    ${headline(tone, sign, `${name} is ${word}`, vm.explanation)}
    <p class="actions">${mayOrder(me) ? html`${orders(vm, nodes, deleteButton(vm, me, plans))} ${outdatedCopies(vm)} ${change(vm)}` : nothing}
      ${mayOrder(me) && vm.screen && vm.primary ? html`<a class="button" href="#/screen/${name}">Screen</a>` : nothing}
      ${vm.adopted ? nothing : html`<a class="button" href="#/terminal/${name}">Serial console</a>`}</p>
    ${map(nodes.map((node) => ({ ...node, ifItDies: null })), [line])}
    <h2>Configuration</h2>
    <dl>
      ${vm.description ? html`<dt>Description</dt><dd>${vm.description}</dd>` : nothing}
      ${vm.tags ? html`<dt>Tags</dt><dd>${vm.tags.map((tag) => html`<span class="tag">${tag}</span> `)}</dd>` : nothing}
      <dt>Protection level</dt><dd>${vm.level.toLowerCase()}: ${levels[vm.level]}</dd>
      ${vm.adopted ? html`<dt>In libvirt</dt><dd>${vm.adopted.domain}. Open its screen in virt-manager.</dd>` : nothing}
      <dt>Resources</dt><dd>${plural(vm.cpus, 'CPU')}, ${gib(vm.memoryMiB)}</dd>
      ${vm.adopted ? nothing : html`<dt>Firmware</dt><dd>${{ UEFI: 'UEFI', UEFI_SECURE: 'UEFI with Secure Boot' }[vm.firmware] ?? 'BIOS'}${vm.disks.some((disk) => disk.bus === 'TPM') ? ', TPM 2.0' : ''}</dd>`}
      ${vm.healthCheck ? html`<dt>Health check</dt><dd>${{ AGENT: 'Guest agent', WATCHDOG: 'Watchdog device' }[vm.healthCheck.type] ?? `TCP port ${vm.healthCheck.port}`}; a failure ${vm.healthCheck.restart ? 'restarts the VM' : 'raises an alert'}</dd>` : nothing}
      ${vm.after ? html`<dt>Starts after</dt><dd>${vm.after.join(', ')}</dd>` : nothing}
      ${vm.placement.apart ? html`<dt>Anti-affinity group</dt><dd>${vm.placement.apart}</dd>` : nothing}
      ${vm.lockstep ? html`<dt>Checkpoints</dt><dd>${vm.lockstep.perSecond.toFixed(1)} per second, each pausing the guest for ${seconds(vm.lockstep.pauseMillis)}</dd>` : nothing}
    </dl>
    ${devices(vm, me)}
    ${backups(vm, me, tasks, plans)}
    ${load(`vms/${name}`)}
    <h2>Failovers and migrations</h2>
    ${failovers?.length ? failovers.toReversed().map(timeline) : html`<p class="soft">No failovers or migrations.</p>`}
    <p class="actions"><a class="button" href="#/activity/${name}">Events of ${name}</a></p>`;
}

/** Offers a way out if the VM's up-to-date disks are lost. */
function outdatedCopies({ name, state, disks }) {
  const mayBeStranded = ['Waiting', 'BackingOff', 'Stopped'].includes(state) && disks.some((disk) => disk.kind === 'MIRRORED');
  const survey = mayBeStranded ? latest(`vms/${name}/outdated-copies`) : null;
  return survey && !survey.refusal ? button('Start from outdated copy', {
    title: `Start ${name} from an outdated copy?`, path: `vms/${name}/start`,
    text: `${survey.copies.map((copy) => copy.explanation).join(' ')} The VM will no longer use its other copies, even if their servers return. Their files are kept.`,
    inputs: [{ label: 'Use the copy on', name: 'fromOutdatedCopy', choices: () => plain(survey.copies.filter((copy) => copy.usable).map((copy) => copy.server)), isRequired: true }],
  }) : nothing;
}

function orders({ name, desired, state, level, primary, secondary, adopted }, nodes, remove) {
  const path = `vms/${name}`;
  const abrupt = 'The guest will not shut down cleanly. Data not yet written to disk will be lost.';
  const forced = html`${button('Power off', { title: `Power off ${name}?`, text: abrupt, path: `${path}/stop?kill=true` })}
    ${button('Reset', { title: `Reset ${name}?`, text: abrupt, path: `${path}/reboot?kill=true` })}`;
  const reboot = button('Reboot', { title: `Reboot ${name}?`, text: 'The guest will shut down cleanly and start again.', path: `${path}/reboot` });
  if (state === 'Stopping' || (desired === 'STOPPED' && state !== 'Stopped')) return html`${reboot} ${forced}`;
  if (desired === 'STOPPED') {
    return html`${button('Start', { title: `Start ${name}?`, text: 'Belay selects the server automatically.', path: `${path}/start` })}
      ${remove}`;
  }
  const others = nodes.filter((node) => node.role === 'server' && node.name !== primary && !isLost(node));
  return html`${button('Shut down', { title: `Shut down ${name}?`, text: 'If the guest does not shut down in time, the VM is powered off.', path: `${path}/stop` })}
    ${reboot} ${forced}
    ${button('Change protection level', {
      title: `Protection level for ${name}`, label: 'Save', text: `Current level: ${level.toLowerCase()}.`, path: `${path}/protect`,
      inputs: [{ label: 'Level', name: 'level', now: level.toLowerCase(), choices: () => Object.entries(levels).filter(([one]) => !adopted || one !== 'SYSTEM').map(([one, what]) => [one.toLowerCase(), `${one.toLowerCase()}: ${what}`]) }],
    })}
    ${state === 'Lockstep' ? button('Switch over', { title: `Switch ${name} over to ${secondary}?`, text: `Clients may notice a brief delay. Server ${primary} becomes the secondary.`, path: `${path}/switchover` }) : nothing}
    ${state === 'Running' && others.length ? button('Migrate', {
      title: `Live-migrate ${name}?`, text: 'The VM keeps running. Clients may notice a brief delay.', path: `${path}/move`,
      inputs: [{ label: 'Target server', name: 'to', choices: () => plain(others.map((node) => node.name)) }],
    }) : nothing}`;
}
