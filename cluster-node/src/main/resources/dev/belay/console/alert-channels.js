// The alert channels that are stored in the cluster.
import { loaded } from './background.js';
import { send } from './cluster.js';
import { html } from './lit-html.js';
import { button, given, plain } from './orders.js';
import { item, items } from './ui.js';
/** @import { Input, Order } from './orders.js' */

/** @typedef {{name: string, host?: string, format?: string, to?: string, server?: string, port?: number, tls?: string, user?: string, from?: string}} Channel */

const FORMATS = ['auto', 'slack', 'teams', 'discord', 'google-chat', 'ntfy', 'uptime-kuma', 'json'];

/** @type {(kind: string, inputs: Input[], now?: Channel) => Order} */
const form = (kind, inputs, now) => ({
  title: now ? `Edit ${now.name}` : `Add ${kind}`, label: 'Save', text: 'Every node must be able to reach it.',
  inputs: [{ label: 'Name', name: 'name', now: now?.name, isRequired: true, isFixed: Boolean(now) }, ...inputs],
  run: ({ name, ...settings }) => send('PUT', `alert-channels/${encodeURIComponent(name)}`, given(settings)),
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

const channelItem = (/** @type {Channel} */ channel) => item(channel.name, channel.host ? `Webhook at ${channel.host}` : `Email to ${channel.to}`, html`
  ${button('Edit channel', channel.host ? webhookForm(channel) : mailForm(channel))}
  ${button('Remove channel', { title: `Remove ${channel.name}?`, text: 'It gets no more alerts.', method: 'DELETE', path: `alert-channels/${channel.name}` })}`);

export const alertChannels = () => html`<section id="alerts"><h2>Alert channels</h2>
  ${loaded('alert-channels', (/** @type {Channel[]} */ all) => items(all.map(channelItem), "None, apart from any in the nodes' configuration files."))}
  <p class="actions">${button('Add email', mailForm())} ${button('Add webhook', webhookForm())}</p></section>`;
