// The navigation beside every page.
import { html, nothing } from './lit-html.js';
import { mayOrder, redraw } from './ui.js';
import { isLost } from './words.js';
/** @import { NodeLine, Overview, Session } from './types.js' */

const MOST_MATCHES = 8;
/** The entry that is marked for a page without one of its own. @type {Record<string, string>} */
const PARENTS = { vm: 'vms', screen: 'vms', terminal: 'vms', new: 'vms', import: 'vms', server: 'nodes' };

let sought = '';

/**
 * @param {{overview?: Overview, me?: Session} | null} answers
 * @param {{page: string, connection: unknown, logout: () => void}} frame
 */
export function sidebar(answers, { page, connection, logout }) {
  const { overview, me } = answers ?? {};
  const entries = [
    ['', 'Overview'], ['vms', 'Virtual machines'], ['nodes', 'Nodes'], [`what-if/${overview?.nodes[0]?.name ?? ''}`, 'What if'],
    ['storage', 'Storage'], ['backups', 'Backups'], ['sites', 'Sites'], ['activity', 'Activity'], ['admin', 'Administration'],
  ];
  return html`<header>
    <a class="brand" href="#/"><img src="console/icon.svg" alt="" width="22" height="22"> Belay</a>
    <span class="live" role="status">${connection}</span>
    ${overview ? html`<nav aria-label="Pages">${entries.map(([path, label]) => html`
        <a href="#/${path}" aria-current=${path.split('/')[0] === (PARENTS[page] ?? page) ? 'page' : nothing}>${label}</a>`)}</nav>
      ${me && mayOrder(me) ? html`<a class="button" href="#/new">Create VM</a>` : nothing}
      ${search(overview)}
      <ul class="node-states" aria-label="Node states">${overview.nodes.map((node) => nodeState(node, overview))}</ul>` : nothing}
    ${me?.end ? html`<button class="plain" @click=${logout}>Log out ${me.name === 'token-file' ? nothing : me.name}</button>` : nothing}
  </header>`;
}

function nodeState(/** @type {NodeLine} */ node, /** @type {Overview} */ { status }) {
  const hasFault = status.concerns.some(({ id }) => id.startsWith(`component/${node.name}/`));
  const isWell = node.state === 'up' && !hasFault;
  const label = hasFault ? `${node.state}, with a faulty component` : node.state;
  return html`<li class=${isLost(node) ? 'bad' : isWell ? 'good' : 'warn'}>
    <span class="sign" role="img" aria-label=${label}>${isLost(node) ? '✕' : isWell ? '✓' : '!'}</span> ${node.name}</li>`;
}

function seek(/** @type {string} */ text) {
  sought = text;
  redraw();
}

function search(/** @type {Overview} */ { vms }) {
  const text = sought.trim().toLowerCase();
  const matches = text ? vms.filter(({ name }) => name.includes(text)).slice(0, MOST_MATCHES) : [];
  const openFirst = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    if (!matches.length) return;
    location.hash = `#/vm/${matches[0].name}`;
    seek('');
  };
  return html`<form class="go" role="search" aria-label="Go to a VM" @submit=${openFirst}>
    <input type="search" name="go" placeholder="Go to VM" aria-label="VM name" autocomplete="off" .value=${sought}
      @input=${(/** @type {InputEvent} */ { target }) => seek(/** @type {HTMLInputElement} */ (target).value)}>
    ${matches.map(({ name }) => html`<a href="#/vm/${name}" @click=${() => setTimeout(seek, 0, '')}>${name}</a>`)}
    ${text && !matches.length ? html`<small>No such VM.</small>` : nothing}</form>`;
}
