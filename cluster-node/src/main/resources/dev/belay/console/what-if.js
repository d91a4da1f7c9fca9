// What the cluster's own decisions would do, asked without doing it.
import { explain } from './explain.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { map, said } from './map.js';
import { button } from './orders.js';
import { nodeLinks } from './ui.js';
import { isLost, seconds, time } from './words.js';

export const needs = (name) => {
  const path = `servers/${encodeURIComponent(name)}`;
  return { forecast: `${path}/what-if`, drill: `${path}/drill` };
};

export function view({ overview: { node: ownNode, status, nodes, vms }, me, forecast, drill, name }) {
  const tabs = html`<nav class="tabs" aria-label="Failing node">${nodes.map((node) => html`
    <a href="#/what-if/${node.name}" aria-current=${node.name === name ? 'page' : nothing}>${node.name}</a>`)}</nav>`;
  if (!forecast) return html`${tabs}${headline('quiet', '?', `Node ${name} not found`, 'Select a node above.')}`;
  const isDrill = drill?.stage === 'CUT' || drill?.stage === 'RETURNING';
  // A forecast says nothing about a failure in progress: show the VMs as they are.
  if (isDrill || nodes.some((node) => node.name === name && isLost(node))) {
    const isAway = drill?.stage === 'CUT' || nodes.some((node) => node.name === name && isLost(node));
    const title = drill?.secondsLeft ? `Drill: ${drill.secondsLeft} s left` : `Drill: waiting for ${isAway ? `${name} to return` : 'guests to boot'}`;
    return html`${tabs}
      ${isDrill ? headline('warn', '!', title, drill.sentence) : headline('bad', '✕', `${name} is unavailable`, status.sentence)}
      ${map(nodes, vms, (vm) => said(isDrill && isAway && vm.condition === 'PROTECTED' && [vm.primary, vm.secondary].includes(name) ? { ...vm, condition: 'UNPROTECTED' } : vm))}
      ${drill?.stage ? tried(drill) : nothing}`;
  }
  const fates = new Map(forecast.fates.map((fate) => [fate.vm, fate]));
  const isBad = forecast.fates.some(({ outcome }) => outcome === 'STAYS_DOWN' || outcome === 'STANDS_STILL');
  return html`${tabs}
    ${isBad || status.health === 'HEALTHY'
      ? headline(isBad ? 'bad' : 'good', isBad ? '✕' : '✓', forecast.sentence, forecast.why)
      : headline('warn', '!', forecast.sentence, `${forecast.why} Current status: ${status.sentence}.`)}
    ${drill && !isBad && me?.role === 'ADMIN' ? name === ownNode ? html`<p id="other-node">This page comes from ${name}, which a drill would cut off. To run one, open the page on ${nodeLinks(nodes.filter((node) => node.name !== name))}.</p>` : html`<p class="actions">${button('Run drill', {
      title: `Isolate ${name} for one minute?`, path: `servers/${name}/drill`, isDangerous: true,
      text: `The server is disconnected from the cluster and then rejoins automatically. This is a real failover. Expected result: ${forecast.inShort}.`,
    })}</p>` : nothing}
    ${map(
      nodes.map((node) => (node.name === name ? { ...node, state: 'down', memoryMiB: null, ifItDies: null } : { ...node, ifItDies: null })),
      vms.map((vm) => then(vm, fates.get(vm.name), name)),
      (vm) => (fates.has(vm.name) || vm.condition === 'PROTECTED' ? say(fates.get(vm.name)) : said(vm)),
    )}
    ${reasons(forecast.fates)}
    ${drill?.stage ? tried(drill) : nothing}`;
}

const tried = ({ startedAt, sentence, vms }) => html`<h2>Last drill</h2>
  <p>${time(startedAt)}: ${sentence}.</p>
  ${vms.length ? html`<div class="steps"><table>
    <thead><tr><th>VM</th><th>Predicted</th><th>Measured</th></tr></thead>
    <tbody>${vms.map((vm) => html`<tr><td>${vm.vm}</td><td>${say(vm.forecast).word}</td><td>${vm.measured ? say(vm.measured).word : '…'}</td></tr>`)}</tbody>
  </table></div>` : nothing}`;

/** What was on the lost node is drawn there, crossed out, and tied to where it goes on. */
const then = (vm, fate, name) =>
  !fate || fate.outcome === 'STANDS_STILL' ? vm
  : { ...vm, primary: fate.server, secondary: name, lockstep: false, percent: null, condition: fate.server ? 'PROTECTED' : 'DOWN' };

/** Times are the longest that this cluster has measured. */
function say(fate) {
  const after = fate?.afterMs == null ? '' : ` in ${seconds(fate.afterMs)}`;
  switch (fate?.outcome) {
    case 'STAYS_DOWN': return { sign: '✕', word: 'stays down', tone: 'bad' };
    case 'STANDS_STILL': return { sign: '✕', word: 'pauses', tone: 'bad' };
    case 'BOOTS': return { sign: '↻', word: `restarts${after}`, tone: 'good' };
    case 'TAKEN_OVER': return { sign: '✓', word: `fails over${after}`, tone: 'good' };
    case 'RUNS_ON': return { sign: '✓', word: 'keeps running', tone: 'good' };
    default: return { sign: '✓', word: 'not affected', tone: 'quiet' };
  }
}

function reasons(fates) {
  const down = fates.filter((fate) => fate.outcome === 'STAYS_DOWN');
  return down.length ? html`<h2>Why these VMs stay down</h2><dl>${down.map((fate) => html`<dt>${fate.vm}</dt><dd>${explain(fate.explanation)}</dd>`)}</dl>` : nothing;
}
