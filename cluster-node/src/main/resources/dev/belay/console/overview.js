import { explain } from './explain.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { map } from './map.js';
import { quorum, releases } from './nodes.js';
import { seconds, time } from './words.js';

export const needs = () => ({});

/** Amber and red are for those who must act, and for VMs that are down. */
function look({ health, act }) {
  if (health === 'UNKNOWN') return ['bad', '?'];
  if (health === 'FAILED') return ['bad', '✕'];
  if (act) return ['warn', '!'];
  return health === 'HEALTHY' ? ['good', '✓'] : ['quiet', '◔'];
}

export function view({ overview: { status, nodes, vms, lately } }) {
  const [tone, sign] = look(status);
  // What nobody has to do anything about, and hurts nobody, waits below the map.
  const [notes, concerns] = [true, false].map((isNote) => status.concerns.filter((concern) =>
    (concern.urgency === 'NONE' && !concern.down.length && !concern.unprotected.length) === isNote));
  return html`
    ${headline(tone, sign, status.sentence, status.scope)}
    ${list(concerns, 'Problems')}
    ${map(nodes, vms)}
    <p class="soft">${quorum(nodes).text} ${releases()}</p>
    <h2>Recent failovers and migrations</h2>
    ${lately.length ? html`<ul class="lately">${lately.map(passage)}</ul>` : html`<p class="soft">No failovers or migrations.</p>`}
    ${notes.length ? html`<h2>Notices</h2>` : nothing} ${list(notes, 'Notices')}`;
}

const list = (concerns, label) =>
  concerns.length ? html`<ul class="concerns" aria-label=${label}>${concerns.map(concern)}</ul>` : nothing;

function concern({ urgency, title, why, todo, down, unprotected }) {
  const tone = down.length || urgency === 'NOW' ? 'bad' : urgency === 'SOON' ? 'warn' : 'quiet';
  return html`<li class="concern ${tone}">
    <b><span class="sign" aria-hidden="true">${{ bad: '✕', warn: '!', quiet: 'i' }[tone]}</span> ${title}</b>
    <p>${explain(why)}</p>
    ${todo ? html`<p><b>What to do:</b> ${explain(todo)}</p>` : nothing}
    ${names('Affected', down)} ${names('Not protected', unprotected)}
  </li>`;
}

const MOST_NAMES = 12;

const names = (what, vms) => (vms.length ? html`<p>${what}:
  ${vms.slice(0, MOST_NAMES).map((vm, i) => html`${i ? ', ' : ''}<a href="#/vm/${vm}">${vm}</a>`)}${vms.length > MOST_NAMES ? ` and ${vms.length - MOST_NAMES} more` : ''}</p>` : nothing);

/** A VM's way from one server to another, in a few words. */
export const way = ({ from, to, totalMs, planned, guest }) =>
  guest ? `restarted on ${to}`
  : totalMs === null ? `${planned ? 'migrating' : 'failing over'} from ${from}`
  : from === to ? `recovered on ${to}`
  : `${planned ? 'migrated' : 'failed over'} from ${from} to ${to}`;

/** Why a failover has no total time. */
export const unfinished = ({ guest }) => ({ BOOTING: 'guest is booting', FAILING: 'guest did not pass its health check', UNKNOWN: 'guest was not seen to pass its health check' })[guest] ?? 'in progress';

const passage = (it) => html`<li>
  <time datetime=${it.startedAt}>${time(it.startedAt)}</time>
  <span><a href="#/vm/${it.vm}">${it.vm}</a> ${way(it)}</span>
  <span class="soft">${it.guest || it.totalMs === null ? unfinished(it) : seconds(it.totalMs)}</span></li>`;
