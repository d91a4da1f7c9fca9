// Users, API tokens and passwords.
import { loaded } from './background.js';
import { send } from './cluster.js';
import { html } from './lit-html.js';
import { button } from './orders.js';
import { requirementSwitch } from './totp.js';
import { item, items, split } from './ui.js';
import { time } from './words.js';
/** @import { Input, Values } from './orders.js' */
/** @import { Session } from './types.js' */

/** @typedef {{name: string, role: string, vms: string[], files?: boolean}} Account */
/** @typedef {Account & {invitedUntil: ?string, totp: boolean}} User */

const DAY_SECONDS = 86_400;

const ROLES = [['viewer', 'viewer: read-only'], ['operator', 'operator: manages VMs'], ['admin', 'admin: manages everything']];
/** @type {Input} */
const NAME = { label: 'Name', name: 'name', isRequired: true };

/** @type {(roles: string[][], now?: Account) => Input[]} */
const roleInputs = (roles, now) => [
  { label: 'Role', name: 'role', now: now?.role.toLowerCase(), choices: () => roles },
  { label: 'Only these VMs (comma-separated, * is a wildcard)', name: 'vms', now: now?.vms.join(', '), placeholder: 'all' },
  { label: 'Files in backups', name: 'files', now: `${Boolean(now?.files) && now?.role !== 'ADMIN'}`, choices: () => [['false', 'No access, unless admin'], ['true', 'List and download']] },
];

const body = (/** @type {Values} */ values) => ({ ...values, vms: split(values.vms) });

const rights = (/** @type {Account} */ { role, vms, files }) => `${role.toLowerCase()}${vms.length ? ` of ${vms.join(', ')}` : ''}${files && role !== 'ADMIN' ? ' with files' : ''}`;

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

const isExternal = (/** @type {User} */ user) => user.name.includes('@');
const isLocalAdmin = (/** @type {User} */ user) => user.role === 'ADMIN' && !user.invitedUntil && !isExternal(user);

/** @type {(user: User, all: User[]) => unknown} */
function userItem(user, all) {
  const path = `users/${encodeURIComponent(user.name)}`;
  if (isExternal(user)) {
    return item(user.name, `${rights(user)}, company login`, button('End sessions', { title: `Log ${user.name} out?`, text: 'The user can log in again.', method: 'DELETE', path }));
  }
  const warning = isLocalAdmin(user) && all.filter(isLocalAdmin).length === 1 ? ' This is the last local admin. Only root on a node could then add a new one.' : '';
  return item(
    user.name,
    `${rights(user)}${user.totp ? ', two-factor login' : ''}${user.invitedUntil ? `, invited until ${time(user.invitedUntil)}` : ''}`,
    html`${button('Change role', {
      title: `Change the role of ${user.name}`, label: 'Save', text: `It applies at once.${warning}`, method: 'PATCH', path, inputs: roleInputs(ROLES, user), body,
    })} ${button('Reset password', {
      title: `Reset the password of ${user.name}`, text: 'The user is logged out, loses two-factor login, and needs a new invitation code.', path: `${path}/reset`, isDangerous: true, result: invitation,
    })} ${button('Remove user', { title: `Remove ${user.name}?`, text: `The user is logged out immediately.${warning}`, method: 'DELETE', path })}`,
  );
}

export const users = (/** @type {Session} */ me) => html`<section id="users"><h2>Users</h2>
  ${loaded('users', (/** @type {User[]} */ all) => items(all.map((user) => userItem(user, all)), 'No users yet. Once there is one, everybody has to log in, so begin with an admin.'))}
  <p class="actions">${button('Add user', { title: 'Add a user', text: 'The user chooses a password.', path: 'users', inputs: [NAME, ...roleInputs(ROLES)], body, result: invitation })}
    ${requirementSwitch(me)}</p></section>`;

export const tokens = () => html`<section id="tokens"><h2>API tokens</h2>
  ${loaded('tokens', (/** @type {(Account & {end: string, expired: boolean})[]} */ all) => items(all.map((token) => item(
    token.name,
    `${rights(token)}, ${token.expired ? 'expired' : 'expires'} ${time(token.end)}`,
    button('Revoke', { title: `Revoke ${token.name}?`, text: 'Programs that use it lose access immediately.', method: 'DELETE', path: `tokens/${token.name}` }),
  )), 'No tokens.'))}
  <p class="actions">${button('Create token', {
    title: 'Create an API token', text: 'Tokens are for scripts and monitoring.', path: 'tokens', body,
    inputs: [NAME, ...roleInputs([...ROLES, ['metrics', 'metrics: only for Prometheus']]), { label: 'Valid for', name: 'forSeconds', choices: () => [30, 90, 365].map((days) => [`${days * DAY_SECONDS}`, `${days} days`]) }],
    result: (/** @type {{token: string}} */ { token }) => html`<p>Copy the token now. It is not shown again.</p><pre class="copy">${token}</pre>`,
  })}</p></section>`;
