// The page with all nodes, the quorum and the versions.
import { latest } from './background.js';
import { clusterOrders } from './cluster-actions.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { operatesAllVms } from './ui.js';
import { buttonFor } from './vm-actions.js';
import { bytes, gib, isLost, plural, time } from './words.js';
/** @import { Load, NodeLine, Page } from './types.js' */

/** @typedef {{next: ?number, due: ?string, nodes: {name: string, release: ?string}[]}} Versions */

export const needs = () => ({ disarm: 'disarm' });

export function quorum(/** @type {NodeLine[]} */ nodes) {
  const voters = nodes.filter((node) => node.voter);
  const up = voters.filter((node) => node.reachable).length;
  const spare = up - Math.floor(voters.length / 2) - 1;
  return { spare, text: `${up} of ${plural(voters.length, 'voter')} ${up === 1 ? 'is' : 'are'} up. ${spare < 0 ? 'There is no quorum.' : spare ? `${spare} more can fail without losing quorum.` : 'One more failure loses quorum.'}` };
}

/** Names the nodes' releases in a sentence. */
export function releases() {
  /** @type {Versions | undefined} */
  const versions = latest('cluster/version');
  const names = [...new Set(versions?.nodes.map((node) => node.release).filter(Boolean))];
  return names.length ? `The nodes run Belay ${names.join(' and ')}.` : '';
}

export function view(/** @type {Page & {disarm: {disarmed: boolean, until: string, by: string, reason: string}}} */ { overview: { nodes }, me, disarm }) {
  const { spare, text } = quorum(nodes);
  /** @type {Versions | undefined} */
  const versions = latest('cluster/version');
  const isAdmin = me.role === 'ADMIN';
  return html`${headline(spare < 0 ? 'bad' : spare ? 'good' : 'warn', spare < 0 ? '✕' : spare ? '✓' : '!', 'Nodes', text)}
    ${disarm.disarmed ? html`<p class="concern warn">Automatic failover is disarmed until ${time(disarm.until)} by ${disarm.by}: ${disarm.reason}</p>` : nothing}
    ${versions?.next ? html`<p class="concern quiet">An update is in progress. ${versions.due ? `It becomes final at ${time(versions.due)}.` : 'It becomes final once all nodes are up and updated.'}</p>` : nothing}
    <p class="actions">${isAdmin ? buttonFor(clusterOrders.addServer()) : nothing}
      ${operatesAllVms(me) ? buttonFor(disarm.disarmed ? clusterOrders.arm() : clusterOrders.disarm()) : nothing}
      ${isAdmin && versions?.due ? buttonFor(clusterOrders.finishUpdate()) : nothing}
      ${isAdmin ? buttonFor(clusterOrders.shutDown()) : nothing}</p>
    <div class="sheet" role="region" aria-label="Node list" tabindex="0"><table id="nodes">
      <thead><tr>${['Name', 'Role', 'State', 'Quorum', 'Version'].map((label) => html`<th scope="col">${label}</th>`)}
        ${['VMs', 'CPU', 'Memory reserved', 'Disk free'].map((label) => html`<th scope="col" class="number">${label}</th>`)}</tr></thead>
      <tbody>${nodes.map((node) => row(node, versions))}</tbody>
    </table></div>`;
}

/** @type {(node: NodeLine, versions?: Versions) => unknown} */
function row(node, versions) {
  /** @type {Load | undefined} */
  const load = new Map(Object.entries(latest('load')?.servers ?? {})).get(node.name);
  const [tone, sign] = isLost(node) ? ['bad', '✕'] : node.state === 'up' ? ['good', '✓'] : ['warn', '!'];
  return html`<tr><td class="name"><a href="#/server/${node.name}"><b>${node.name}</b></a></td><td>${node.role}</td>
    <td class=${tone}><span class="sign" aria-hidden="true">${sign}</span> ${node.state}</td>
    <td>${node.voter ? 'voter' : 'no vote'}</td>
    <td>${versions?.nodes.find(({ name }) => name === node.name)?.release ?? '–'}</td>
    <td class="number">${node.role === 'server' ? node.vms : '–'}</td>
    <td class="number">${load ? `${Math.round(load.cpuPercent)}%` : '–'}</td>
    <td class="number">${node.memoryMiB === null ? '–' : `${gib(node.memoryMiB - (node.freeMiB ?? 0))} of ${gib(node.memoryMiB)}`}</td>
    <td class="number">${load ? `${bytes(load.diskFreeBytes)} of ${bytes(load.diskTotalBytes)}` : '–'}</td></tr>`;
}
