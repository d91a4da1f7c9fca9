import { serverOrders } from './cluster-actions.js';
import { explain } from './explain.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { diskSpace, load } from './load.js';
import { map } from './map.js';
import { operatesAllVms } from './ui.js';
import { buttonFor } from './vm-actions.js';
import { isLost } from './words.js';

const health = {
  HEALTHY: ['quiet', '✓ healthy'],
  UNKNOWN: ['quiet', '? unknown'],
  DEGRADED: ['warn', '! degraded'],
  FAILED: ['bad', '✕ failed'],
};

export const needs = (name) => ({ server: `servers/${encodeURIComponent(name)}` });

export function view({ overview: { nodes, vms }, me, server, name }) {
  if (!server) return headline('quiet', '?', `Server ${name} not found`, nothing);
  const isUp = server.state === 'up';
  const hasFault = server.components.some((part) => ['DEGRADED', 'FAILED'].includes(part.health));
  return html`
    ${headline(isUp ? 'good' : isLost(server) ? 'bad' : 'warn', isUp ? '✓' : isLost(server) ? '✕' : '!', `${name} is ${{ maintenance: 'in maintenance mode', fencing: 'being fenced', 'out-of-reach': 'unreachable' }[server.state] ?? server.state}`, explain(server.explanation))}
    <p class="actions">${isLost(server) ? nothing : html`<a class="button" href="#/what-if/${name}">What if it fails?</a>`} ${operatesAllVms(me) ? orders(server, me.role === 'ADMIN') : nothing}</p>
    ${hasFault ? components(server) : nothing}
    ${server.role === 'server' ? map(nodes, vms.filter((vm) => vm.primary === name || vm.secondary === name)) : nothing}
    ${server.role === 'server' ? html`<h2>Disk space</h2><div>${diskSpace(name)}</div>${load(`servers/${name}`)}` : nothing}
    ${hasFault ? nothing : components(server)}`;
}

function components(server) {
  return server.components.length ? html`<h2>Components</h2>
    <ul class="parts">${server.components.map((part) => html`<li class=${health[part.health][0]}>
      <span>${part.kind === 'PRESSURE' ? `${part.name === 'io' ? 'I/O' : part.name} pressure` : `${part.kind.toLowerCase().replace('_', ' ').replace(/^(raid|zfs)/, (word) => word.toUpperCase())} ${part.name}`}</span> <b class="sign">${health[part.health][1]}</b> <small>${explain(part.why)}</small></li>`)}</ul>` : nothing;
}

function orders({ name, role, state, needed, maintenance }, isAdmin) {
  const lost = isLost({ state });
  const enter = serverOrders.enterMaintenance(name);
  return [
    maintenance && serverOrders.exitMaintenance(name),
    role === 'server' && !maintenance && !lost && { ...enter, text: `${enter.text}${needed ? ` Do not power off ${name} yet. The cluster would lose quorum and pause VMs.` : ''}` },
    state === 'quarantined' && serverOrders.release(name),
    isAdmin && role === 'server' && lost && serverOrders.confirmOff(name),
    isAdmin && (lost || maintenance) && serverOrders.remove(name),
  ].filter(Boolean).map(buttonFor);
}
