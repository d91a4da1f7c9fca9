// Users, API tokens and passwords.
import { loaded } from './background.js';
import { send } from './cluster.js';
import { html } from './lit-html.js';
import { button } from './orders.js';
import { item, items, split } from './ui.js';
import { time } from './words.js';
/** @import { Input, Values } from './orders.js' */

/** @typedef {{name: string, role: string, vms: string[]}} Account */

const DAY_SECONDS = 86_400;

/** @type {Input[]} */
const INPUTS = [
  { label: 'Name', name: 'name', isRequired: true },
  { label: 'Role', name: 'role', choices: () => [['viewer', 'viewer: read-only'], ['operator', 'operator: manages VMs'], ['admin', 'admin: manages everything']] },
  { label: 'Only these VMs (comma-separated, * is a wildcard)', name: 'vms', placeholder: 'all' },
];

const body = (/** @type {Values} */ values) => ({ ...values, vms: split(values.vms) });

const rights = (/** @type {Account} */ { role, vms }) => `${role.toLowerCase()}${vms.length ? ` of ${vms.join(', ')}` : ''}`;

const invitation = (/** @type {{name: string, word: string, api: string, end: string}} */ { name, word, api, end }) =>
  html`<p>Give this invitation code to ${name}, who sets a password with it at ${api}. It works once, until ${time(end)}, and is not shown again.</p>
    <pre class="copy">${word}</pre>`;

export const changePassword = () => button('Change password', {
  title: 'Change your password', text: 'Your other sessions are logged out.',
  inputs: [
    { label: 'Current password', name: 'password', type: 'password', isRequired: true },
    { label: 'New password', name: 'newPassword', type: 'password', isRequired: true },
    { label: 'Confirm the new password', name: 'again', type: 'password', isRequired: true },
  ],
  run: async ({ again, ...change }) => (again === change.newPassword ? send('PUT', 'session/password', change)
    : { problem: { detail: 'The new passwords do not match.', hint: '' } }),
  result: () => html`<p>Your password was changed.</p>`,
});

/** Otherwise anyone who reaches an open cluster could lock its owners out. */
export const firstAccountHint = () => html`<section id="users"><h2>Users</h2>
  <p>No users yet. Only root on a server can create the first one, with <code>belay user add NAME --role admin</code>. After that, you manage users and API tokens here.</p></section>`;

export const users = () => html`<section id="users"><h2>Users</h2>
  ${loaded('users', (/** @type {(Account & {invitedUntil: ?string})[]} */ all) => items(all.map((user) => item(
    user.name,
    `${rights(user)}${user.invitedUntil ? `, invited until ${time(user.invitedUntil)}` : ''}`,
    html`${button('Reset password', {
      title: `Reset the password of ${user.name}`, text: 'The user is logged out, and needs a new invitation code.', path: `users/${user.name}/reset`, isDangerous: true, result: invitation,
    })} ${button('Remove user', { title: `Remove ${user.name}?`, text: 'The user is logged out immediately.', method: 'DELETE', path: `users/${user.name}` })}`,
  )), 'No users yet. Once there is one, everybody has to log in, so begin with an admin.'))}
  <p class="actions">${button('Add user', { title: 'Add a user', text: 'The user chooses a password.', path: 'users', inputs: INPUTS, body, result: invitation })}</p></section>`;

export const tokens = () => html`<section id="tokens"><h2>API tokens</h2>
  ${loaded('tokens', (/** @type {(Account & {end: string, expired: boolean})[]} */ all) => items(all.map((token) => item(
    token.name,
    `${rights(token)}, ${token.expired ? 'expired' : 'expires'} ${time(token.end)}`,
    button('Revoke', { title: `Revoke ${token.name}?`, text: 'Programs that use it lose access immediately.', method: 'DELETE', path: `tokens/${token.name}` }),
  )), 'No tokens.'))}
  <p class="actions">${button('Create token', {
    title: 'Create an API token', text: 'Tokens are for scripts and monitoring.', path: 'tokens', body,
    inputs: [...INPUTS, { label: 'Valid for', name: 'forSeconds', choices: () => [30, 90, 365].map((days) => [`${days * DAY_SECONDS}`, `${days} days`]) }],
    result: (/** @type {{token: string}} */ { token }) => html`<p>Copy the token now. It is not shown again.</p><pre class="copy">${token}</pre>`,
  })}</p></section>`;
