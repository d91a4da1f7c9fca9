// What the cluster's own decisions would do, asked without doing it.
import { html, nothing } from './lit-html.js';
import { map, said } from './map.js';
import { button } from './orders.js';
import { headline } from './overview.js';
import { isLost, seconds, time } from './words.js';

export const needs = (name) => {
  const path = `servers/${encodeURIComponent(name)}`;
  return { forecast: `${path}/what-if`, drill: `${path}/drill` };
};

export function view({ overview: { status, nodes, vms }, me, forecast, drill, name }) {
  const tabs = html`<nav class="tabs" aria-label="Which node">${nodes.map((node) => html`
    <a href="#/what-if/${node.name}" aria-current=${node.name === name ? 'page' : nothing}>${node.name}</a>`)}</nav>`;
  if (!forecast) return html`${tabs}${headline('quiet', '?', `There is no node named ${name}`, 'Choose one above.')}`;
  const isDrill = drill?.stage === 'CUT' || drill?.stage === 'RETURNING';
  // A forecast says nothing about a failure in progress: show the VMs as they are.
  if (isDrill || nodes.some((node) => node.name === name && isLost(node))) {
    const title = drill?.secondsLeft ? `Drill: ${drill.secondsLeft} s left` : `Drill: waiting for ${name} to return`;
    return html`${tabs}
      ${isDrill ? headline('warn', '!', title, drill.sentence) : headline('bad', '✕', `${name} is not available`, status.sentence)}
      ${map(nodes, vms, (vm) => said(isDrill && vm.condition === 'PROTECTED' && [vm.primary, vm.secondary].includes(name) ? { ...vm, condition: 'UNPROTECTED' } : vm))}
      ${drill?.stage ? tried(drill) : nothing}`;
  }
  const fates = new Map(forecast.fates.map((fate) => [fate.vm, fate]));
  const isBad = forecast.fates.some(({ outcome }) => outcome === 'STAYS_DOWN' || outcome === 'STANDS_STILL');
  return html`${tabs}
    ${isBad || status.health === 'HEALTHY'
      ? headline(isBad ? 'bad' : 'good', isBad ? '✕' : '✓', forecast.sentence, forecast.why)
      : headline('warn', '!', forecast.sentence, `${forecast.why} Right now: ${status.sentence}.`)}
    ${drill && !isBad && me?.role === 'ADMIN' ? html`<p class="actions">${button('Try it', {
      title: `Cut ${name} off for a minute?`, path: `servers/${name}/drill`,
      text: `It hears no other node then, and comes back by itself. What follows is real: ${forecast.inShort}.`,
    })}</p>` : nothing}
    ${map(
      nodes.map((node) => (node.name === name ? { ...node, state: 'dead', memoryMiB: null, ifItDies: null } : { ...node, ifItDies: null })),
      vms.map((vm) => then(vm, fates.get(vm.name), name)),
      (vm) => (fates.has(vm.name) || vm.condition === 'PROTECTED' ? say(fates.get(vm.name)) : said(vm)),
    )}
    ${reasons(forecast.fates)}
    ${drill?.stage ? tried(drill) : nothing}`;
}

const tried = ({ startedAt, sentence, vms }) => html`<h2>The last drill</h2>
  <p>${time(startedAt)}: ${sentence}.</p>
  ${vms.length ? html`<div class="steps"><table>
    <thead><tr><th>VM</th><th>forecast</th><th>measured</th></tr></thead>
    <tbody>${vms.map((vm) => html`<tr><td>${vm.vm}</td><td>${say(vm.forecast).word}</td><td>${vm.measured ? say(vm.measured).word : '…'}</td></tr>`)}</tbody>
  </table></div>` : nothing}`;

/** What was on the lost node is drawn there, crossed out, and tied to where it goes on. */
const then = (vm, fate, name) =>
  !fate || fate.outcome === 'STANDS_STILL' ? vm
  : { ...vm, primary: fate.server, secondary: name, lockstep: false, percent: null, condition: fate.server ? 'PROTECTED' : 'DOWN' };

/** Times are the longest that this cluster has measured. */
function say(fate) {
  const after = fate?.afterMs == null ? '' : ` after ${seconds(fate.afterMs)}`;
  switch (fate?.outcome) {
    case 'STAYS_DOWN': return { sign: '✕', word: 'stays down', tone: 'bad' };
    case 'STANDS_STILL': return { sign: '✕', word: 'stands still', tone: 'bad' };
    case 'BOOTS': return { sign: '↻', word: `boots${after}`, tone: 'good' };
    case 'TAKEN_OVER': return { sign: '✓', word: `goes on${after}`, tone: 'good' };
    case 'RUNS_ON': return { sign: '✓', word: 'runs on', tone: 'good' };
    default: return { sign: '✓', word: 'not touched', tone: 'quiet' };
  }
}

function reasons(fates) {
  const down = fates.filter((fate) => fate.outcome === 'STAYS_DOWN');
  return down.length ? html`<h2>Why</h2><dl>${down.map((fate) => html`<dt>${fate.vm}</dt><dd>${fate.explanation}</dd>`)}</dl>` : nothing;
}
