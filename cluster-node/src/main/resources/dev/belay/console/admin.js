// The page for accounts, new servers, cluster links, failover capacity, rebalancing and alerts.
import { changePassword, tokens, users } from './accounts.js';
import { loaded } from './background.js';
import { capacity } from './capacity.js';
import { links } from './links.js';
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { headline } from './overview.js';
import { currentTasks } from './tasks.js';
import { item, items, operatesAllVms } from './ui.js';
import { plural } from './words.js';
/** @import { Page, Task } from './types.js' */

export const needs = () => ({ tasks: 'tasks' });

export function view(/** @type {Page & {tasks: Task[]}} */ { overview, me, tasks }) {
  const isAdmin = me.role === 'ADMIN';
  return html`
    ${headline('quiet', '≡', 'Administration', me.end ? `You are logged in as ${me.name}, with the role ${me.role.toLowerCase()}.` : 'You are not logged in as a user.')}
    <p class="actions">${me.end ? changePassword() : nothing} ${isAdmin ? addServer() : nothing} ${operatesAllVms(me) ? testAlerts(overview.node) : nothing}</p>
    ${operatesAllVms(me) ? html`<section id="spread"><h2>Rebalance VMs</h2>
      ${currentTasks(tasks.filter((task) => task.operation === 'spread'), me)} ${loaded('spread', spread)}</section>` : nothing}
    ${me.vms.length ? nothing : html`${links(isAdmin)} ${capacity(isAdmin)}`}
    ${isAdmin ? html`${users()} ${tokens()}` : nothing}`;
}

const addServer = () => button('Add server', {
  title: 'Add a server', label: 'Create join token', text: 'Install Belay on the new machine first.', path: 'servers',
  result: (/** @type {{address: string, token: string}} */ { address, token }) =>
    html`<p>Run this as root on the new machine, within an hour:</p><pre class="copy">belay join ${address} ${token}</pre>`,
});

const testAlerts = (/** @type {string} */ node) => button('Send test alert', {
  title: 'Send a test alert', text: `It goes to all recipients that are configured on ${node}.`, path: 'alerts/test',
  result: (/** @type {{way: string, fault: string, said: string}[]} */ all) =>
    items(all.map(({ way, fault, said }) => item(way, fault || said, fault ? '✕ failed' : '✓ sent')), 'No recipients are configured.'),
});

const spread = (/** @type {{vm: string, from: string, to: string, why: string}[]} */ moves) => html`
  ${items(moves.map(({ vm, from, to, why }) => item(vm, `From ${from} to ${to}, because ${why}`)), 'No migration would improve the placement of the protected VMs.')}
  ${moves.length ? html`<p class="actions">${button('Rebalance', {
    title: `Live-migrate ${plural(moves.length, 'VM')}?`, text: 'They move one at a time. Each is unprotected while its disks resync.', path: 'spread', body: () => ({ moves }),
  })}</p>` : nothing}`;
