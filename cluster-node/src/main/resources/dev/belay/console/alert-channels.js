// The alert channels that are stored in the cluster.
import { loaded } from './background.js';
import { send } from './cluster.js';
import { html } from './lit-html.js';
import { button, given, plain } from './orders.js';
import { item, items } from './ui.js';
/** @import { Input, Order } from './orders.js' */

/** @typedef {{name: string, type?: string, host?: string, format?: string, to?: string, server?: string, port?: number, tls?: string, user?: string, from?: string,
 *   inform?: boolean, authentication?: string, engineId?: string, encrypted?: boolean, caCertificate?: string, facility?: string, activity?: boolean}} Channel */

const FORMATS = ['auto', 'slack', 'teams', 'discord', 'google-chat', 'ntfy', 'uptime-kuma', 'json'];
const FACILITIES = ['daemon', ...Array.from({ length: 8 }, (_, number) => `local${number}`)];

/** @type {(kind: string, inputs: Input[], now?: Channel, type?: string) => Order} */
const form = (kind, inputs, now, type = '') => ({
  title: now ? `Edit ${now.name}` : `Add ${kind}`, label: 'Save', text: 'Every node must be able to reach it.',
  inputs: [{ label: 'Name', name: 'name', now: now?.name, isRequired: true, isFixed: Boolean(now) }, ...inputs],
  run: async ({ name, ...settings }) => {
    if (now?.encrypted && settings.password && !settings.privacyPassword) {
      return { problem: { detail: 'A new password also needs the privacy password.', hint: 'To stop encrypting, remove the channel and add it again.' } };
    }
    const listed = now ? undefined : await send('GET', 'alert-channels');
    if (listed?.problem) return listed;
    /** @type {Channel[]} */
    const existing = listed?.answer ?? [];
    return existing.some((channel) => channel.name === name)
      ? { problem: { detail: `There already is a channel ${name}.`, hint: 'Choose another name, or edit that channel.' } }
      : send('PUT', `alert-channels/${encodeURIComponent(name)}`, given({ ...settings, type }));
  },
});

/** @type {(now?: Channel) => Order} */
const webhookForm = (now) => form('a webhook', [
  { label: 'URL (not shown again)', name: 'url', isRequired: true },
  { label: 'Format', name: 'format', now: now?.format, choices: () => plain(FORMATS) },
], now);

/** @type {(now?: Channel) => Order} */
const mailForm = (now) => form('email recipients', [
  { label: 'Recipients (comma-separated)', name: 'to', now: now?.to, isRequired: true },
  { label: 'Mail server', name: 'server', now: now?.server, isRequired: true },
  { label: 'Encryption', name: 'tls', now: now?.tls, choices: () => [['starttls', 'STARTTLS'], ['on', 'TLS'], ['off', 'None']] },
  { label: 'Port', name: 'port', now: now?.port ? `${now.port}` : '', placeholder: 'the usual one' },
  { label: 'User', name: 'user', now: now?.user, placeholder: 'none' },
  { label: 'Password', name: 'password', type: 'password', placeholder: now?.user ? 'needed again for a new server' : '' },
  { label: 'Sender', name: 'from', now: now?.from, placeholder: 'the user, or the first recipient' },
], now);

/** @type {(now?: Channel) => Input[]} */
const addressInputs = (now) => [
  { label: 'Receiver', name: 'server', now: now?.server, isRequired: true },
  { label: 'Port', name: 'port', now: now?.port ? `${now.port}` : '', placeholder: 'the usual one' },
];

/** @type {(isVersion3: boolean, now?: Channel) => Order} */
const snmpForm = (isVersion3, now) => form(`an SNMP ${isVersion3 ? 'v3' : 'v2c'} receiver`, [
  ...addressInputs(now),
  { label: 'Send', name: 'inform', now: `${now?.inform ?? false}`, choices: () => [['false', 'Traps'], ['true', 'Informs, which are acknowledged']] },
  .../** @type {Input[]} */ (isVersion3 ? [
    { label: 'User', name: 'user', now: now?.user, isRequired: true },
    { label: 'Authentication', name: 'authentication', now: now?.authentication, choices: () => plain(['sha256', 'sha512', 'sha1']) },
    { label: 'Password', name: 'password', type: 'password', isRequired: !now, placeholder: now ? 'needed again for a new receiver or user' : '' },
    { label: 'Privacy password (AES)', name: 'privacyPassword', type: 'password', placeholder: now?.encrypted ? 'needed again with a new password' : 'no encryption' },
    { label: 'Engine ID', name: 'engineId', now: now?.engineId, placeholder: now ? 'unchanged' : 'random' },
  ] : [{ label: 'Community', name: 'community', type: 'password', isRequired: !now, placeholder: now ? 'needed again for a new receiver' : '' }]),
], now, 'snmp');

/** @type {(now?: Channel) => Order} */
const syslogForm = (now) => form('a syslog receiver', [
  ...addressInputs(now),
  { label: 'Encryption', name: 'tls', now: now?.tls, choices: () => [['on', 'TLS'], ['off', 'None (TCP)']] },
  { label: 'CA certificate (PEM)', name: 'caCertificate', type: 'lines', now: now?.caCertificate ?? '', placeholder: "the nodes' usual certificate authorities" },
  { label: 'Facility', name: 'facility', now: now?.facility, choices: () => plain(FACILITIES) },
  { label: 'Send', name: 'activity', now: `${now?.activity ?? false}`, choices: () => [['false', 'Alerts'], ['true', 'Alerts and the activity log']] },
], now, 'syslog');

/** @type {(channel: Channel) => [string, Order]} */
function summaryAndForm(channel) {
  if (channel.type === 'snmp') {
    return [`SNMP to ${channel.server} port ${channel.port}, ${channel.user ? 'v3' : 'v2c'} ${channel.inform ? 'informs' : 'traps'}${channel.user ? `, ${channel.encrypted ? 'encrypted' : 'not encrypted'}, engine ID 0x${channel.engineId}` : ''}`, snmpForm(Boolean(channel.user), channel)];
  }
  if (channel.type === 'syslog') return [`Syslog to ${channel.server} port ${channel.port}, ${channel.tls === 'on' ? 'TLS' : 'not encrypted'}${channel.activity ? ', with the activity log' : ''}`, syslogForm(channel)];
  return channel.host ? [`Webhook at ${channel.host}`, webhookForm(channel)] : [`Email to ${channel.to}`, mailForm(channel)];
}

const channelItem = (/** @type {Channel} */ channel) => item(channel.name, summaryAndForm(channel)[0], html`
  ${button('Edit channel', summaryAndForm(channel)[1])}
  ${button('Remove channel', { title: `Remove ${channel.name}?`, text: 'It gets no more alerts.', method: 'DELETE', path: `alert-channels/${channel.name}` })}`);

export const alertChannels = () => html`<section id="alerts"><h2>Alert channels</h2>
  ${loaded('alert-channels', (/** @type {Channel[]} */ all) => items(all.map(channelItem), "None, apart from any in the nodes' configuration files."))}
  <p class="actions">${button('Add email', mailForm())} ${button('Add webhook', webhookForm())}
    ${button('Add SNMP v2c', snmpForm(false))} ${button('Add SNMP v3', snmpForm(true))} ${button('Add syslog', syslogForm())}</p></section>`;
