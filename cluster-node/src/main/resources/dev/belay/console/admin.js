// The page for accounts, cluster links, failover capacity, rebalancing and alerts.
import { changePassword, firstAccountHint, tokens, users } from './accounts.js';
import { alertChannels } from './alert-channels.js';
import { loaded } from './background.js';
import { capacity } from './capacity.js';
import { clusterOrders } from './cluster-actions.js';
import { headline } from './headline.js';
import { links } from './links.js';
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { providers } from './providers.js';
import { currentTasks } from './tasks.js';
import { ownSwitch } from './totp.js';
import { item, items, operatesAllVms } from './ui.js';
import { buttonFor } from './vm-actions.js';
import { plural } from './words.js';
/** @import { Page, Task } from './types.js' */

const ANONYMOUS = 'somebody';

export const needs = () => ({ tasks: 'tasks' });

export function view(/** @type {Page & {tasks: Task[]}} */ { me, tasks }) {
  const isAdmin = me.role === 'ADMIN';
  return html`
    ${headline('quiet', '≡', 'Administration', me.end ? `You are logged in as ${me.name}, with the role ${me.role.toLowerCase()}.` : 'You are not logged in as a user.')}
    <p class="actions">${me.end && me.name !== 'token-file' && !me.name.includes('@') ? html`${changePassword()} ${ownSwitch(me)}` : nothing} ${operatesAllVms(me) ? buttonFor(clusterOrders.testAlerts()) : nothing}</p>
    ${operatesAllVms(me) ? html`<section id="spread"><h2>Rebalance VMs</h2>
      ${currentTasks(tasks.filter((task) => task.operation === 'spread'), me)} ${loaded('spread', spread)}</section>` : nothing}
    ${isAdmin ? alertChannels() : nothing}
    ${me.vms.length ? nothing : html`${links(isAdmin)} ${capacity(isAdmin)}`}
    ${!isAdmin ? nothing : me.name === ANONYMOUS && !me.end ? firstAccountHint() : html`${users(me)} ${providers()} ${tokens()}`}`;
}

const spread = (/** @type {{vm: string, from: string, to: string, why: string}[]} */ moves) => html`
  ${items(moves.map(({ vm, from, to, why }) => item(vm, `From ${from} to ${to}, because ${why}`)), 'No migration would improve the placement of the protected VMs.')}
  ${moves.length ? html`<p class="actions">${button('Rebalance', {
    title: `Live-migrate ${plural(moves.length, 'VM')}?`, text: 'They move one at a time. A VM that cannot keep its mirror is unprotected while its disks resync.', path: 'spread', body: () => ({ moves }),
  })}</p>` : nothing}`;
