// The API words its remedies for the command line. This turns each command into a button or a link.
// RemediesTest checks that every command in a message has an entry here.
import { clusterOrders, serverOrders } from './cluster-actions.js';
import { cluster } from './cluster.js';
import { html } from './lit-html.js';
import { mayOrder } from './ui.js';
import { buttonFor, confirmData, discardPending, power, startFromCopy, verify } from './vm-actions.js';
/** @import { Order } from './orders.js' */
/** @import { Overview } from './types.js' */

/** @typedef {(name: string, options: string) => unknown} Remedy */

/** @type {(label: string, path: string) => unknown} */
const link = (label, path) => html`<a class="remedy" href="#/${path}">${label}</a>`;

/** @type {(label: string, path: string) => Remedy} */
const page = (label, path) => () => link(label, path);

/** @type {(label: string, tab?: string) => Remedy} */
const vmPage = (label, tab = '') => (name) => link(label, name ? `vm/${name}/${tab}` : 'vms');

/** @type {(order: Order, fallback?: string) => unknown} */
const act = (order, fallback) => (fallback ? link(order.label ?? '', fallback)
  : mayOrder(cluster.answers?.me) ? html`<span class="remedy">${buttonFor(order)}</span>` : html`<i>${order.label}</i>`);

/** @type {(key: keyof typeof serverOrders) => Remedy} */
const onServer = (key) => (name) => act(serverOrders[key](name), name ? undefined : 'nodes');

/** @type {(key: keyof typeof clusterOrders) => Remedy} */
const onCluster = (key) => () => act(clusterOrders[key]());

/** @type {(order: (name: string) => Order, name: string) => unknown} */
const onVm = (order, name) => act(order(name), name ? undefined : 'vms');

/** These need root on a particular machine, often while the cluster is down, so no page can run them. */
const SERVER_ONLY = ['doctor', 'join', 'init', 'node', 'login', 'update', 'update --finish --off', 'cluster recover', 'cluster set-address', 'vm adopt', 'vm backup verify'];

/** @type {Record<string, Remedy>} */
const REMEDIES = {
  'alert test': onCluster('testAlerts'),
  'apply': page('Create VM', 'new'),
  'arm': onCluster('arm'),
  'backup': page('Backups', 'backups'),
  'backup job acknowledge': (_, options) => act({
    label: 'Acknowledge', title: 'Accept that the job skips these VMs?', text: 'They get no further alert.', path: `backup-jobs/${encodeURIComponent(options.split(' ')[3] ?? '')}/acknowledge`,
  }),
  'backup test': vmPage('Backups', 'backups'),
  'backup resume': (_, options) => act({
    label: options.includes('--force') ? 'Resume anyway' : 'Resume backups', title: 'Resume backups?', text: 'Retention then removes older backups again.', path: `backups/resume?force=${options.includes('--force')}`,
  }),
  'cluster encrypt': (_, options) => onCluster(options.includes('--off') ? 'endEncryption' : 'encrypt')('', ''),
  'cluster links': page('Cluster links', 'admin'),
  'cluster shutdown': onCluster('cancelShutdown'),
  'drill': (name) => link('Run drill', `what-if/${name || cluster.answers?.overview.nodes[0].name}`),
  'events': (name) => link('Activity', `activity/${name}`),
  'image': page('Images', 'storage'),
  'provider': page('Company login', 'admin'),
  'server activate': onServer('exitMaintenance'),
  'server add': onCluster('addServer'),
  'server confirm-off': onServer('confirmOff'),
  'server list': page('Nodes', 'nodes'),
  'server maintenance': onServer('enterMaintenance'),
  'server release': onServer('release'),
  'server remove': onServer('remove'),
  'server show': (name) => link(name || 'Nodes', name ? `server/${name}` : 'nodes'),
  'site': page('Sites', 'sites'),
  'spread': page('Rebalance VMs', 'admin'),
  'status': page('Overview', ''),
  'tasks': page('Tasks', 'activity'),
  'token': page('API tokens', 'admin'),
  'update --finish': onCluster('finishUpdate'),
  'user': page('Users', 'admin'),
  // Only root on a server can create the first user.
  'user add': () => cluster.answers?.me.end && link('Users', 'admin'),
  'vm backup': page('Backups', 'backups'),
  'vm backups': (name) => link('Backups', name ? `vm/${name}/backups` : 'backups'),
  'vm change': (name, options) => (options.includes('--discard-pending') ? onVm(discardPending, name)
    : options.includes('--from-libvirt') ? vmPage('More, Reload from libvirt')(name, '')
    : options.includes('--boot-order') ? vmPage('Devices', 'devices')(name, '') : vmPage('Edit YAML', 'yaml')(name, '')),
  'vm create': page('Create VM', 'new'),
  'vm delete': vmPage('More, Delete'),
  'vm disks': page('Storage', 'storage'),
  'vm eject': vmPage('Devices', 'devices'),
  'vm failovers': vmPage('Failover reports'),
  'vm import': page('Import a VM', 'import'),
  'vm insert': vmPage('Devices', 'devices'),
  'vm list': page('Virtual machines', 'vms'),
  'vm move': vmPage('More, Migrate'),
  'vm protect': (name, options) => vmPage(`Protection level ${options.match(/--level (\w+)/)?.[1] ?? ''}`.trim())(name, ''),
  'vm reboot': (name, options) => onVm(options.includes('--kill') ? power.reset : power.reboot, name),
  'vm release': vmPage('More, Release to libvirt'),
  'vm rename': vmPage('More, Rename'),
  'vm replicate': page('Sites', 'sites'),
  'vm restore': page('Backups', 'backups'),
  'vm revert': vmPage('Undo revert', 'backups'),
  'vm screen': (name) => link('Screen', name ? `screen/${name}` : 'vms'),
  'vm show': (name) => vmPage(name || 'Virtual machines')(name, ''),
  'vm snapshots': vmPage('Snapshots', 'backups'),
  'vm start': (name, options) => (options.includes('--from-outdated-copy') ? vmPage('Start from outdated copy')(name, '')
    : onVm(options.includes('--copy-on') ? startFromCopy : power.start, name)),
  'vm stop': (name, options) => onVm(options.includes('--kill') ? power.powerOff : power.shutDown, name),
  'vm terminal': (name) => link('Serial console', name ? `terminal/${name}` : 'vms'),
  'vm confirm-data': (name) => onVm(confirmData, name),
  'vm verify': (name, options) => onVm((vm) => verify(vm, options.includes('--copy-on')), name),
  'what-if': (name) => link('What if', `what-if/${name || cluster.answers?.overview.nodes[0].name}`),
};

/** Returns the button or link that does what a command does, or null. */
export function remedyFor(/** @type {string} */ command) {
  const key = [...Object.keys(REMEDIES), ...SERVER_ONLY].filter((known) => `${command} `.startsWith(`${known} `)).sort((a, b) => b.length - a.length)[0];
  return REMEDIES[key]?.(knownName(command.slice(key.length)), command);
}

/** Only a name that exists may become part of a request. */
function knownName(/** @type {string} */ text) {
  const [name] = text.trim().split(' ');
  /** @type {Overview | undefined} */
  const overview = cluster.answers?.overview;
  return [...overview?.nodes ?? [], ...overview?.vms ?? []].some((one) => one.name === name) ? name : '';
}
