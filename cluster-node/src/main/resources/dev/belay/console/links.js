// The redundant cluster links, on the administration page.
import { loaded } from './background.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { item, items } from './ui.js';

/**
 * @typedef {{subnet: string, preferred: boolean, addresses: {node: string, address: string}[]}} Link
 * @typedef {{from: string, to: string, link: string, state: string, inUse: boolean, lossPercent: number}} LinkPath
 * @typedef {{links: Link[], paths: LinkPath[], warnings: string[]}} Links
 */

const PATH = 'cluster/links';

export const links = (/** @type {boolean} */ isAdmin) => html`<section id="links"><h2>Cluster links</h2>
  ${loaded(PATH, (/** @type {Links} */ view) => html`${warnings(view)} ${list(view, isAdmin)}`)}
  ${isAdmin ? html`<p class="actions">${add()}</p>` : nothing}</section>`;

const warnings = (/** @type {Links} */ view) => view.warnings.map((text) => html`<p>! ${explain(text)}</p>`);

/** @type {(view: Links, isAdmin: boolean) => unknown} */
const list = (view, isAdmin) => items(view.links.length ? [
  item('main', html`The network of the nodes' addresses. ${describeState(view.paths, 'main')}`),
  ...view.links.map(({ subnet, preferred, addresses }) => item(subnet,
    html`${preferred ? 'Preferred' : 'Standby'} link of ${addresses.map(({ node }) => node).join(', ')}. ${describeState(view.paths, subnet)}`,
    isAdmin ? remove(subnet) : nothing)),
] : [], 'The cluster has only its main link, so one cable or switch can separate the nodes.');

/** @type {(allPaths: LinkPath[], link: string) => unknown} */
function describeState(allPaths, link) {
  const paths = allPaths.filter((path) => path.link === link && path.state !== 'UNKNOWN');
  if (!paths.length) return 'Not probed yet.';
  const faults = paths.filter(({ state }) => state !== 'UP')
    .map(({ from, to, state }) => `✕ ${state === 'DOWN' ? 'Down' : 'Losing packets'} between ${[from, to].sort().join(' and ')}.`);
  if (faults.length) return html`<span class="bad"><b class="sign">${[...new Set(faults)].join(' ')}</b></span>`;
  return `✓ Up, and ${paths.some(({ inUse }) => inUse) ? 'in use' : 'not in use'}.`;
}

const add = () => button('Add link', {
  title: 'Add a cluster link', text: 'At least two nodes must already have an address in the subnet. A direct cable counts.', path: PATH,
  inputs: [
    { label: 'Subnet', name: 'subnet', placeholder: '10.1.0.0/24', isRequired: true },
    { label: 'Use it', name: 'prefer', choices: () => [['false', 'when the main link fails'], ['true', 'whenever it works']] },
  ],
  result: (/** @type {Links} */ view) => html`<p>The link was added.</p>${warnings(view)}`,
});

const remove = (/** @type {string} */ subnet) => button('Remove', {
  title: `Remove the link ${subnet}?`, text: 'Its traffic moves to the other links.', method: 'DELETE', path: `${PATH}?subnet=${encodeURIComponent(subnet)}`,
});
