import { change } from './change.js';
import { html, nothing } from './lit-html.js';
import { map, said } from './map.js';
import { button, mayOrder } from './orders.js';
import { headline } from './overview.js';
import { timeline } from './timeline.js';
import { gib, isLost, levels, plural, seconds } from './words.js';

export const needs = (name) => {
  const path = `vms/${encodeURIComponent(name)}`;
  return { vm: path, failovers: `${path}/failovers` };
};

export function view({ overview: { nodes, vms }, me, vm, failovers, name }) {
  const line = vms.find((each) => each.name === name);
  if (!vm || !line) return headline('quiet', '?', `There is no VM named ${name}`, 'It may have been deleted.');
  const { sign, word, tone } = said(line);
  return html`
    ${headline(tone, sign, `${name} is ${word}`, vm.explanation)}
    <p class="actions">${mayOrder(me) ? html`${orders(vm, nodes)} ${change(vm)}` : nothing}
      ${mayOrder(me) && vm.screen && vm.primary ? html`<a class="button" href="#/screen/${name}">Screen</a>` : nothing}
      <a class="button" href="#/terminal/${name}">Serial console</a></p>
    ${map(nodes.map((node) => ({ ...node, ifItDies: null })), [line])}
    <h2>What it is</h2>
    <dl>
      <dt>Level</dt><dd>${vm.level.toLowerCase()}: ${levels[vm.level]}</dd>
      <dt>Size</dt><dd>${plural(vm.cpus, 'processor')}, ${gib(vm.memoryMiB)}</dd>
      ${vm.disks.map((disk) => html`<dt>Disk ${disk.name}</dt><dd>${disk.kind.toLowerCase()}${disk.sizeMiB ? `, ${gib(disk.sizeMiB)}` : ''}</dd>`)}
      ${vm.nics.map((nic) => html`<dt>Network</dt><dd>${nic.bridge}${nic.address ? `, ${nic.address}` : ''}</dd>`)}
      ${vm.lockstep ? html`<dt>It costs</dt><dd>pauses of ${seconds(vm.lockstep.pauseMillis)}, ${vm.lockstep.perSecond.toFixed(1)} a second</dd>` : nothing}
    </dl>
    <h2>What happened to it</h2>
    ${failovers?.length ? failovers.toReversed().map(timeline) : html`<p class="soft">Nothing failed, and nothing moved.</p>`}`;
}

function orders({ name, desired, state, level, primary, secondary }, nodes) {
  const path = `vms/${name}`;
  const abrupt = 'The guest is not asked, and loses what it has not written to disk.';
  const forced = html`${button('Power off', { title: `Power ${name} off?`, text: abrupt, path: `${path}/stop?kill=true` })}
    ${button('Reset', { title: `Power ${name} off and on?`, text: abrupt, path: `${path}/reboot?kill=true` })}`;
  const reboot = button('Reboot', { title: `Reboot ${name}?`, text: 'It starts again once its guest has shut down.', path: `${path}/reboot` });
  if (state === 'Stopping' || (desired === 'STOPPED' && state !== 'Stopped')) return html`${reboot} ${forced}`;
  if (desired === 'STOPPED') {
    return html`${button('Start', { title: `Start ${name}?`, text: 'It starts on the server that suits it best.', path: `${path}/start` })}
      ${button('Delete', { title: `Delete ${name}?`, text: 'Its disks stay, and a new VM of that name can take them.', method: 'DELETE', path })}`;
  }
  const others = nodes.filter((node) => node.role === 'server' && node.name !== primary && !isLost(node));
  return html`${button('Shut down', { title: `Shut ${name} down?`, text: 'Its guest is asked to. If that takes too long, it is killed.', path: `${path}/stop` })}
    ${reboot} ${forced}
    ${button('Change its level', {
      title: `How shall ${name} be protected?`, text: `Now it has level ${level.toLowerCase()}.`, path: `${path}/protect`,
      choice: { label: 'Level', name: 'level', now: level.toLowerCase(), values: Object.entries(levels).map(([one, what]) => [one.toLowerCase(), `${one.toLowerCase()}: ${what}`]) },
    })}
    ${state === 'Lockstep' ? button('Switch over', { title: `Let ${secondary} go on with ${name}?`, text: `Its clients notice at most a short pause. ${primary} then gets its second copy.`, path: `${path}/switchover` }) : nothing}
    ${state === 'Running' && others.length ? button('Move', {
      title: `Move ${name}?`, text: 'It goes on there with its memory, and its clients notice at most a short pause.', path: `${path}/move`,
      choice: { label: 'To server', name: 'to', values: others.map((node) => [node.name, node.name]) },
    }) : nothing}`;
}
