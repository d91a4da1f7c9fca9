// Building blocks of several pages.
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
/** @import { Overview, Problem, Session } from './types.js' */

export const redraw = () => dispatchEvent(new Event('redraw'));

/** Buttons that the node would refuse to this user are not shown. */
export const mayOrder = (/** @type {?Session} */ me) => me?.role !== 'VIEWER';

export const operatesAllVms = (/** @type {?Session} */ me) => mayOrder(me) && !me?.vms.length;

export const refusal = (/** @type {Problem | null | undefined} */ problem) =>
  (problem ? html`<p class="refusal" role="alert">${explain(problem.detail)} ${explain(problem.hint)}</p>` : nothing);

/** @type {(me: Session | null | undefined, problem: Problem | null | undefined) => unknown} */
export const capacityOverride = (me, problem) => (me?.role === 'ADMIN' && problem?.type?.endsWith(':no-failover-capacity')
  ? html`<button name="overrideCapacity">Override the policy</button>` : nothing);

export const overridesCapacity = (/** @type {SubmitEvent} */ event) => event.submitter?.getAttribute('name') === 'overrideCapacity';

/** Splits a comma-separated list. */
export const split = (/** @type {string} */ text) => text.split(',').map((word) => word.trim()).filter(Boolean);

/** @type {(title: unknown, details: unknown, actions?: unknown) => unknown} */
export const item = (title, details, actions = nothing) =>
  html`<li><div><b>${title}</b> <small>${details}</small></div><div class="buttons">${actions}</div></li>`;

/** @type {(rows: unknown[], ifEmpty: string) => unknown} */
export const items = (rows, ifEmpty) => (rows.length ? html`<ul class="items">${rows}</ul>` : html`<p class="soft">${ifEmpty}</p>`);

/** Links to the current page on other nodes. */
export const nodeLinks = (/** @type {{name: string, api: string}[]} */ nodes, fragment = location.hash) => nodes.map(({ name, api }, i) => {
  const isPage = /^https?:\/\//.test(api) && new URL(api).host !== location.host;
  return html`${i ? ', ' : ''}${isPage ? html`<a href=${`${api.replace(/\/$/, '')}/${fragment}`}>${name}</a>` : name}`;
});

/**
 * Shows controls that store files on this node. A witness links to the servers instead.
 *
 * @type {(overview: Overview, controls: unknown) => unknown}
 */
export const onServer = ({ node, nodes }, controls) => {
  const servers = nodes.filter((one) => one.role === 'server');
  return servers.some((one) => one.name === node) ? controls
    : html`<p>This node is a witness and stores no files. Open this page on a server: ${nodeLinks(servers)}.</p>`;
};
