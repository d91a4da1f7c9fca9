// The actions on servers and on the whole cluster. Pages and remedies share them.
import { cluster } from './cluster.js';
import { html } from './lit-html.js';
import { item, items } from './ui.js';
import { isLost } from './words.js';
/** @import { Order } from './orders.js' */
/** @import { Overview } from './types.js' */

const MINUTE = 60;

/** @type {() => Overview['nodes']} */
const nodes = () => cluster.answers?.overview.nodes ?? [];

function maintenanceText(/** @type {string} */ name) {
  const others = nodes().filter((node) => node.role === 'server' && node.name !== name && node.state !== 'maintenance' && node.state !== 'absent' && !isLost(node));
  return ['No other server can take its VMs.', 'Its VMs will be live-migrated. Only one server is then left, so all VMs lose their protection until this one is back.'][others.length]
    ?? 'Its VMs will be live-migrated to other servers.';
}

/** The dialog's request names the state that was shown when its button was drawn. */
const confirmation = (/** @type {string | undefined} */ state) => (/** @type {object} */ values) => ({ ...values, state });

/** @satisfies {Record<string, (name: string) => Order>} */
export const serverOrders = {
  enterMaintenance: (name) => ({
    label: 'Enter maintenance mode', title: `Put ${name} in maintenance mode?`, text: maintenanceText(name), path: `servers/${name}/maintenance`,
    inputs: [{ label: 'VMs that cannot migrate', name: 'restartVms', choices: () => [['', 'Keep running here'], ['true', 'Restart on another server']] }],
  }),
  exitMaintenance: (name) => ({
    label: 'Exit maintenance mode', title: `Return ${name} to service?`, text: 'The server will accept VMs and disk mirrors again.', path: `servers/${name}/activate`,
  }),
  release: (name) => ({
    label: 'Release from quarantine', title: `Return ${name} to service?`, text: 'The server was quarantined after failing several times within an hour.', path: `servers/${name}/release`,
  }),
  confirmOff: (name) => ({
    label: 'Confirm power-off', title: `Is ${name} powered off?`, path: `servers/${name}/confirm-off`, isDangerous: true, body: confirmation(nodes().find((node) => node.name === name)?.state),
    text: 'Check the machine itself first. If it is still running, its VMs may run twice and corrupt their disks.',
    inputs: [{ label: `Type ${name} to confirm`, name: 'confirm', isRequired: true }],
  }),
  remove: (name) => ({
    label: 'Remove node', title: `Remove ${name} from the cluster?`, text: 'This cannot be undone, and its name cannot be used again.', method: 'DELETE', path: `servers/${name}`,
  }),
};

/** @satisfies {Record<string, () => Order>} */
export const clusterOrders = {
  addServer: () => ({
    label: 'Add server', title: 'Add a server', text: 'Install Belay on the new machine first. This creates the token with which it joins.', path: 'servers',
    result: (/** @type {{address: string, token: string}} */ { address, token }) =>
      html`<p>Run this as root on the new machine, within an hour:</p><pre class="copy">belay join ${address} ${token}</pre>`,
  }),
  disarm: () => ({
    label: 'Disarm failover', title: 'Disarm automatic failover?', text: 'Until it is armed again, the VMs of a failed server stay down.', path: 'disarm', isDangerous: true, body: (values) => values,
    inputs: [
      { label: 'For', name: 'forSeconds', choices: () => [15, 30, 60, 240].map((minutes) => [`${minutes * MINUTE}`, `${minutes} minutes`]) },
      { label: 'Reason, for other administrators', name: 'reason', isRequired: true },
    ],
  }),
  arm: () => ({ label: 'Arm failover', title: 'Arm automatic failover?', text: 'The VMs of servers that are down fail over now.', path: 'arm' }),
  finishUpdate: () => ({
    label: 'Finish update', title: 'Finish the update now?', text: 'Afterward, no node can return to the previous release.', path: 'cluster/version/finish', isDangerous: true,
  }),
  encrypt: () => ({ label: 'Turn encryption on', title: 'Encrypt the cluster traffic?', text: 'The nodes switch one at a time. VMs keep running.', path: 'cluster/encryption' }),
  endEncryption: () => ({ label: 'Turn encryption off', title: 'Turn encryption off?', text: 'Anyone on the cluster network can then control the cluster.', method: 'DELETE', path: 'cluster/encryption' }),
  shutDown: () => ({
    label: 'Shut down cluster', title: 'Shut down the whole cluster?', path: 'cluster/shutdown', isDangerous: true,
    text: 'All VMs are shut down, and then every node powers off. Somebody has to power the nodes on again. The VMs then start by themselves.',
    inputs: [{ label: 'Be off within', name: 'withinSeconds', choices: () => [5, 15, 60].map((minutes) => [`${minutes * MINUTE}`, `${minutes} minutes`]) }],
  }),
  cancelShutdown: () => ({ label: 'Cancel shutdown', title: 'Cancel the cluster shutdown?', text: 'Its VMs start again.', method: 'DELETE', path: 'cluster/shutdown', isDangerous: false }),
  testAlerts: () => ({
    label: 'Send test alert', title: 'Send a test alert', text: 'The node that serves this page sends it through all of its channels.', path: 'alerts/test',
    result: (/** @type {{way: string, fault: string, said: string}[]} */ all) =>
      items(all.map(({ way, fault, said }) => item(way, fault || (said && `To ${said}`), fault ? '✕ failed' : '✓ sent')), 'No recipients are configured.'),
  }),
};
