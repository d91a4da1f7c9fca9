import { html, nothing } from './lit-html.js';
import { map } from './map.js';
import { button, mayOrder } from './orders.js';
import { headline } from './overview.js';
import { isLost } from './words.js';

const health = {
  HEALTHY: ['quiet', '✓ well'],
  UNKNOWN: ['quiet', '? not known'],
  DEGRADED: ['warn', '! degraded'],
  FAILED: ['bad', '✕ failed'],
};

export const needs = (name) => ({ server: `servers/${encodeURIComponent(name)}` });

export function view({ overview: { nodes, vms }, me, server, name }) {
  if (!server) return headline('quiet', '?', `There is no server named ${name}`, nothing);
  const isUp = server.state === 'up';
  return html`
    ${headline(isUp ? 'good' : isLost(server) ? 'bad' : 'warn', isUp ? '✓' : isLost(server) ? '✕' : '!', `${name} is ${{ maintenance: 'in maintenance', fencing: 'being fenced', 'out-of-reach': 'out of reach' }[server.state] ?? server.state}`, server.explanation)}
    <p class="actions">${isLost(server) ? nothing : html`<a class="button" href="#/what-if/${name}">What if it dies now?</a>`} ${mayOrder(me) ? orders(server) : nothing}</p>
    ${server.role === 'server' ? map(nodes, vms.filter((vm) => vm.primary === name || vm.secondary === name)) : nothing}
    ${server.components.length ? html`<h2>Its parts</h2>
      <ul class="parts">${server.components.map((part) => html`<li class=${health[part.health][0]}>
        <span>${part.kind.toLowerCase()} ${part.name}</span> <b class="sign">${health[part.health][1]}</b> <small>${part.why}</small></li>`)}</ul>` : nothing}`;
}

function orders({ name, role, state, needed, maintenance }) {
  if (role !== 'server') return nothing;
  const path = `servers/${name}`;
  return html`${maintenance
    ? button('End the maintenance', { title: `Let ${name} have VMs again?`, text: 'New copies may come there, too.', path: `${path}/activate` })
    : isLost({ state }) ? nothing
    : button('Empty it', {
      title: `Empty ${name} for maintenance?`, path: `${path}/maintenance`,
      text: `Its VMs go on on other servers, and what cannot move stays.${needed ? ` Do not switch ${name} off yet: all VMs of the cluster would stand still.` : ''}`,
    })}
  ${state === 'quarantined' ? button('End the quarantine', { title: `Let ${name} have VMs again?`, text: 'It was lost several times within an hour.', path: `${path}/release` }) : nothing}`;
}
