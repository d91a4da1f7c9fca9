// The failover capacity policy, on the administration page.
import { loaded } from './background.js';
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { item, items } from './ui.js';

/** @typedef {{enforced: boolean, shortfalls: {vm: string, explanation: string}[]}} Capacity */

const PATH = 'cluster/capacity';

export const capacity = (/** @type {boolean} */ isAdmin) => html`<section id="capacity"><h2>Failover capacity</h2>
  ${loaded(PATH, (/** @type {Capacity} */ { enforced, shortfalls }) => html`
    <p>The policy is ${enforced ? 'enforced' : 'off, so no start or change is refused to reserve memory'}.</p>
    ${items(shortfalls.map(({ vm, explanation }) => item(vm, explanation)), 'No VM lacks memory to fail over.')}
    ${isAdmin ? html`<p class="actions">${enforced ? turnOff() : enforce()}</p>` : nothing}`)}</section>`;

const enforce = () => button('Enforce', {
  title: 'Enforce the failover capacity policy?', path: PATH,
  text: 'A start or change is refused if a VM could not fail over afterward. Running VMs and failovers are not affected.',
});

const turnOff = () => button('Turn off', {
  title: 'Turn the failover capacity policy off?', text: 'A lack of memory for failover then causes only a warning.', method: 'DELETE', path: PATH,
});
