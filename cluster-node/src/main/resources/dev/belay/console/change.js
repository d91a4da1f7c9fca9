// The dialog that edits a VM. It sends only the changed fields, so that it cannot undo another user's change.
import { button } from './orders.js';
import { split } from './ui.js';

/** The API takes sizes in both forms. */
const size = (/** @type {number} */ mib) => (mib % 1024 ? `${mib}M` : `${mib / 1024}G`);

/** @param {{name: string, state: string, cpus: number, memoryMiB: number, priority: number, description?: string, tags?: string[], after?: string[], placement: {apart?: string}, adopted?: object}} vm */
export function change({ name, state, cpus, memoryMiB, priority, description = '', tags = [], after = [], placement, adopted }) {
  const isStopped = state === 'Stopped';
  const isFixed = !isStopped || Boolean(adopted);
  const inputs = [
    { label: 'Description', name: 'description', now: description },
    { label: 'Tags (comma-separated)', name: 'tags', now: tags.join(', '), isList: true },
    { label: 'Memory', name: 'memoryMiB', now: size(memoryMiB), isFixed },
    { label: 'CPUs', name: 'cpus', now: `${cpus}`, isFixed },
    { label: 'Start priority (highest first)', name: 'priority', now: `${priority}` },
    { label: 'Start after these VMs (comma-separated)', name: 'after', now: after.join(', '), isList: true },
    { label: 'Anti-affinity group (its VMs avoid sharing a server)', name: 'apart', now: placement.apart ?? '' },
  ];
  return button('Edit', {
    title: `Edit ${name}`, label: 'Save', method: 'PATCH', path: `vms/${name}`, inputs,
    text: adopted ? 'Memory and CPUs are set in libvirt.' : isStopped ? 'Changes take effect the next time the VM starts.' : 'Shut down the VM to change its memory or CPUs.',
    body: (values) => Object.fromEntries(inputs.filter((input) => values[input.name] !== input.now)
      .map((input) => [input.name, input.isList ? split(values[input.name]) : values[input.name]])),
  });
}
