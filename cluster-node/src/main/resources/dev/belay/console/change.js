// The order that changes a VM. It names only what somebody has changed, so that all else stays as it is by then.
import { button } from './orders.js';

/** The API takes sizes in both forms. */
const size = (mib) => (mib % 1024 ? `${mib}M` : `${mib / 1024}G`);

/** What is no number is sent as it was typed, and the API tells what is wrong with it. */
const number = (text) => (/^\d+$/.test(text) ? Number(text) : text);

export function change({ name, state, cpus, memoryMiB, priority, disks }) {
  const isStopped = state === 'Stopped';
  const made = disks.filter((disk) => disk.kind === 'MIRRORED' || disk.kind === 'EPHEMERAL');
  return button('Edit', {
    title: `Edit ${name}`, label: 'Save',
    text: isStopped ? 'Changes take effect the next time the VM starts.' : 'Shut down the VM to change its memory, CPUs or disks.',
    method: 'PATCH',
    path: `vms/${name}`,
    inputs: [
      { label: 'Memory', name: 'memoryMiB', now: size(memoryMiB), isFixed: !isStopped },
      { label: 'CPUs', name: 'cpus', now: `${cpus}`, isFixed: !isStopped },
      ...made.map((disk) => ({
        label: `Disk size (${disk.name})`, name: `disk ${disk.name}`, now: disk.sizeMiB ? size(disk.sizeMiB) : '', isFixed: !isStopped,
      })),
      { label: 'Start priority (highest first)', name: 'priority', now: `${priority}` },
    ],
    body: (changed) => ({
      ...Object.fromEntries(['memoryMiB', 'cpus', 'priority'].filter((field) => changed.has(field)).map((field) => [field, number(changed.get(field))])),
      disks: made.filter((disk) => changed.has(`disk ${disk.name}`))
        .map((disk) => ({ name: disk.name, sizeMiB: number(changed.get(`disk ${disk.name}`)) })),
    }),
  });
}
