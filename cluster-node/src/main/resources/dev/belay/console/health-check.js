// The dialog that sets a VM's health check.
import { button } from './orders.js';
/** @import { Values } from './orders.js' */
/** @import { Vm } from './types.js' */

export const CHECK_TYPES = [['', 'None'], ['agent', 'The guest agent answers'], ['tcp', 'A TCP port accepts connections'], ['watchdog', 'The guest resets a watchdog device']];

/** Keeps the settings that the dialog does not show. @type {(current: Vm['healthCheck'], values: Values) => object} */
function patch(current, { type, port, address, restart }) {
  const target = type === 'tcp' ? { port: port || undefined, address: address || undefined } : { port: undefined, address: undefined };
  return type ? { healthCheck: { ...current, type, ...target, restart } } : { removeHealthCheck: true };
}

export const healthCheck = (/** @type {Vm} */ { name, healthCheck: check }) => button('Health check', {
  title: `Health check of ${name}`, label: 'Save', method: 'PATCH', path: `vms/${name}`, body: (values) => patch(check, values),
  text: 'Without a check, a guest that hangs or cannot boot counts as running. The YAML tab has the time limits.',
  inputs: [
    { label: 'Healthy if', name: 'type', now: check?.type.toLowerCase() ?? '', choices: () => CHECK_TYPES },
    { label: 'TCP port', name: 'port', now: `${check?.port ?? ''}` },
    { label: "The guest's IP address, for TCP", name: 'address', now: check?.address ?? '', placeholder: 'from the specification' },
    { label: 'When it fails', name: 'restart', now: `${check?.restart ?? false}`, choices: () => [['false', 'Raise an alert'], ['true', 'Restart the VM']] },
  ],
});
