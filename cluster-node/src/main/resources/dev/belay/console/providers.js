// The directories and OpenID Connect providers whose users can log in.
import { loaded } from './background.js';
import { send } from './cluster.js';
import { html } from './lit-html.js';
import { button, given } from './orders.js';
import { item, items, split } from './ui.js';
/** @import { Input, Order, Values } from './orders.js' */

/**
 * @typedef {{group: string, role: string, vms: string[], files?: boolean}} GroupRole
 * @typedef {{name: string, caCertificate: ?string, groups: GroupRole[], servers?: string[], baseDn?: string, bindDn?: string, userAttribute?: string,
 *   issuer?: string, clientId?: string, scopes?: string[], groupsClaim?: string}} Provider
 */

const GROUP_LINE = /^(\S+)(?: of ([^:]*?))?( with files)?: (.*)$/;
const AGAIN = 'needed again for a new server or certificate';

const toLine = (/** @type {GroupRole} */ { group, role, vms, files }) => `${role.toLowerCase()}${vms.length ? ` of ${vms.join(', ')}` : ''}${files ? ' with files' : ''}: ${group}`;

function fromLine(/** @type {string} */ line) {
  const [, role, vms = '', files, group] = line.match(GROUP_LINE) ?? [];
  return { group, role, vms: split(vms), files: Boolean(files) };
}

async function save(/** @type {Values} */ { name, groups, ...rest }) {
  const lines = groups.split('\n').map((line) => line.trim()).filter(Boolean);
  const misfit = lines.find((line) => !GROUP_LINE.test(line));
  if (misfit) return { problem: { detail: `'${misfit}' has no role.`, hint: "Begin the line with 'viewer: ', 'operator: ', 'operator of web*: ', 'viewer with files: ' or 'admin: '." } };
  return send('PUT', `providers/${encodeURIComponent(name)}`, {
    ...Object.fromEntries(Object.entries(given(rest)).map(([field, text]) => [field, ['servers', 'scopes'].includes(field) ? split(text) : text])),
    groups: lines.map(fromLine),
  });
}

/** @type {(kind: string, text: string, inputs: Input[], groupExample: string, now?: Provider) => Order} */
const form = (kind, text, inputs, groupExample, now) => ({
  title: now ? `Edit ${now.name}` : `Add ${kind}`, label: 'Save', run: save,
  text: `${text} Only members of the listed groups can log in.${now ? ' If you change the groups, its users are logged out.' : ''}`,
  inputs: [
    { label: 'Name', name: 'name', now: now?.name, placeholder: 'such as example.org', isRequired: true, isFixed: Boolean(now) },
    ...inputs,
    { label: 'CA certificate (PEM)', name: 'caCertificate', type: 'lines', now: now?.caCertificate ?? '', placeholder: "the nodes' usual certificate authorities" },
    { label: 'Roles of groups, one ROLE: GROUP on each line', name: 'groups', type: 'lines', now: now?.groups.map(toLine).join('\n'), isRequired: true, placeholder: groupExample },
  ],
});

/** @type {(now?: Provider) => Order} */
const directoryForm = (now) => form('a directory', 'Its users log in as USER@NAME.', [
  { label: 'Servers (comma-separated)', name: 'servers', now: now?.servers?.join(', '), placeholder: 'ldaps://dc1.example.org', isRequired: true },
  { label: 'Base DN', name: 'baseDn', now: now?.baseDn, placeholder: 'DC=example,DC=org', isRequired: true },
  { label: 'Account for lookups', name: 'bindDn', now: now?.bindDn, placeholder: 'belay@example.org', isRequired: true },
  { label: 'Its password', name: 'bindPassword', type: 'password', placeholder: now ? AGAIN : '', isRequired: !now },
  { label: 'Attribute with the user name (uid for OpenLDAP)', name: 'userAttribute', now: now?.userAttribute ?? 'sAMAccountName' },
], 'admin: CN=IT,DC=example,DC=org\noperator of web*: CN=Web,DC=example,DC=org', now);

/** @type {(now?: Provider) => Order} */
const oidcForm = (now) => form('an OpenID Connect provider', `Register the redirect URI ${location.origin}/ there, and that of each other node.`, [
  { label: 'Issuer', name: 'issuer', now: now?.issuer, placeholder: 'its HTTPS URL', isRequired: true },
  { label: 'Client ID', name: 'clientId', now: now?.clientId, isRequired: true },
  { label: 'Client secret', name: 'clientSecret', type: 'password', placeholder: now ? AGAIN : 'none for a public client' },
  { label: 'Further scopes (comma-separated)', name: 'scopes', now: now?.scopes?.join(', '), placeholder: 'such as groups' },
  { label: 'Claim with the groups', name: 'groupsClaim', now: now?.groupsClaim ?? 'groups' },
], 'admin: it\noperator of web*: web-team', now);

const testResults = (/** @type {{server: string, works: boolean, result: string, groups: string[]}[]} */ results) => items(results.map(({ server, works, result, groups }) =>
  item(server, html`${result}${groups.map((group) => html`<br>${group}`)}`, works ? '✓ works' : html`<span class="refusal">✕ failed</span>`)), '');

const providerItem = (/** @type {Provider} */ provider) => item(provider.name, provider.issuer ?? provider.servers?.join(', '), html`
  ${button('Test', {
    title: `Test ${provider.name}`, text: 'The node that serves this page asks each server.', path: `providers/${provider.name}/test`, result: testResults,
    inputs: provider.issuer ? [] : [{ label: "Also show this user's groups and role", name: 'user', placeholder: 'optional' }],
  })}
  ${button('Edit provider', provider.issuer ? oidcForm(provider) : directoryForm(provider))}
  ${button('Remove provider', { title: `Remove ${provider.name}?`, text: 'Its users are logged out.', method: 'DELETE', path: `providers/${provider.name}` })}`);

export const providers = () => html`<section id="providers"><h2>Company login</h2>
  ${loaded('providers', (/** @type {Provider[]} */ all) => items(all.map(providerItem), 'No LDAP, Active Directory or OpenID Connect provider yet.'))}
  <p class="actions">${button('Add directory', directoryForm())} ${button('Add OpenID Connect', oidcForm())}</p></section>`;
