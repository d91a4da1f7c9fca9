// A VM's disks, CD drives and NICs.
import { latest } from './background.js';
import { changeResult, pendingMark } from './change.js';
import { html, nothing } from './lit-html.js';
import { button, given, plain } from './orders.js';
import { item, items, mayOrder } from './ui.js';
import { update } from './vm-actions.js';
import { gib } from './words.js';
/** @import { Input, Order, Values } from './orders.js' */
/** @import { Cdrom, Disk, Image, Nic, Session, Vm } from './types.js' */

export const imageNames = (/** @type {boolean} */ isIso) =>
  /** @type {Image[]} */ (latest('images') ?? []).filter((image) => image.medium === isIso).map((image) => image.name);

export const bridgeNames = () => /** @type {{name: string}[]} */ (latest('bridges') ?? []).map((bridge) => bridge.name);

/** Belay manages the disks of Secure Boot and the TPM itself. */
export const isGuestDisk = (/** @type {Disk} */ disk) => disk.bus !== 'FLASH' && disk.bus !== 'TPM';

/** @type {(vm: Vm, me: Session) => unknown} */
export const devices = (vm, me) => {
  const canChange = mayOrder(me) && !vm.adopted;
  const hint = vm.adopted
    ? 'To change devices, shut down the VM and edit it in libvirt. Then use More, Reload from libvirt in the console of that server.'
    : "A mirrored disk's size, an ISO, and a NIC's bridge and VLAN change at once. Most VMs also take new NICs and empty VirtIO disks without a reboot. Other changes wait for the next start or reboot.";
  return html`<section id="devices"><h2>Devices</h2>
    ${items([
    ...vm.disks.filter(isGuestDisk).map((disk) => item(`Disk ${disk.name}${pendingMark(vm, `disks[${disk.name}]`)}`,
      [disk.kind.toLowerCase(), disk.kind === 'SHARED' && disk.path, disk.sizeMiB && gib(disk.sizeMiB), disk.bus.toLowerCase()].filter(Boolean).join(', '),
      html`${mayOrder(me) && (disk.kind === 'MIRRORED' || (canChange && disk.kind === 'EPHEMERAL')) ? resize(vm, disk) : nothing} ${canChange ? removeDisk(vm, disk) : nothing}`)),
    ...vm.cdroms.map((drive) => item(`CD drive ${drive.name}${pendingMark(vm, `cdroms[${drive.name}]`)}`, drive.image ?? 'empty', html`${mayOrder(me) ? changeIso(vm, drive) : nothing} ${canChange && vm.state === 'Stopped' && drive.image && !vm.kernel ? bootOnce(vm, drive) : nothing}`)),
    ...vm.nics.map((nic) => item(`NIC on ${nic.bridge}${pendingMark(vm, `nics[${nic.mac}]`)}`,
      [nic.vlan && `VLAN ${nic.vlan}`, nic.address, nic.mac, nic.model.toLowerCase()].filter(Boolean).join(', '), canChange ? changeNic(vm, nic) : nothing)),
    ...(vm.adopted || vm.kernel ? [] : [item(`Boot order${pendingMark(vm, 'bootOrder')}`, bootOrder(vm).map((name) => bootLabel(vm, name)).join(', '), canChange ? changeBootOrder(vm) : nothing)]),
  ], 'No disks or NICs.')}
    ${canChange ? additions(vm) : nothing}
    ${mayOrder(me) && (vm.adopted || vm.state !== 'Stopped') ? html`<p class="soft">${hint}</p>` : nothing}</section>`;
};

/**
 * Replaces part of the specification. It starts from the newest one, since a dialog may be open for long.
 *
 * @type {(vm: Vm, label: string, order: Partial<Order>, change: (vm: Vm, values: Values) => object) => unknown}
 */
const edit = ({ name }, label, order, change) => button(label, {
  title: label, text: 'This takes effect at the next start or reboot.', result: changeResult, ...order,
  run: (values) => update('PUT', name, (vm) => ({ ...vm, ...change(vm, given(values)) })),
});

/** @type {(vm: Vm, disk: Disk) => unknown} */
const resize = (vm, { name, sizeMiB }) => button('Resize', {
  title: `Resize disk ${name}`, method: 'PATCH', path: `vms/${vm.name}`,
  text: `Disks cannot shrink. Extend the partition in the guest afterward.${vm.state === 'Stopped' ? '' : ' The VM keeps running, but is not protected until its disks have resynced.'}`,
  inputs: [{ label: `New size${sizeMiB ? ` (now ${gib(sizeMiB)})` : ''}`, name: 'sizeMiB', placeholder: 'such as 40G', isRequired: true }],
  body: (values) => ({ disks: [{ name, ...values }] }),
});

const removeDisk = (/** @type {Vm} */ shown, /** @type {Disk} */ { name }) => edit(shown, 'Detach', { title: `Detach disk ${name}?`, text: 'Its files are kept.', isDangerous: true },
  (vm) => ({ disks: vm.disks.filter((disk) => disk.name !== name) }));

/** @type {(vm: Vm, drive: Cdrom) => unknown} */
const changeIso = (vm, { name, image }) => {
  const path = `vms/${vm.name}/cdroms/${name}`;
  return html`${button('Insert ISO', {
    title: `Insert an ISO into ${name}`, text: 'Add ISOs to this list under Storage.', method: 'PUT', path, body: given,
    inputs: [{ label: 'ISO', name: 'image', now: image ?? '', choices: () => plain(imageNames(true)), isRequired: true }],
  })} ${image ? button('Eject', { title: `Eject ${image}?`, text: 'The guest can no longer read it.', isDangerous: false, method: 'DELETE', path }) : nothing}`;
};

const bootable = (/** @type {Vm} */ vm) => [...vm.disks.filter(isGuestDisk), ...vm.cdroms].map(({ name }) => name);

const bootOrder = (/** @type {Vm} */ vm) => [...new Set([...(vm.bootOrder ?? bootable(vm).slice(0, 1)), ...vm.cdroms.map(({ name }) => name)])];

const bootLabel = (/** @type {Vm} */ vm, /** @type {string} */ name) => (bootable(vm).includes(name) ? name : `${name} (detached)`);

const changeBootOrder = (/** @type {Vm} */ vm) => button('Reorder', {
  title: 'Edit boot order', label: 'Save', method: 'PATCH', path: `vms/${vm.name}`,
  text: `Available: ${bootable(vm).join(', ')}. CD drives that you leave out are tried last.`,
  inputs: [{ label: 'Devices, separated by commas', name: 'order', now: bootOrder(vm).join(', '), isRequired: true }],
  body: ({ order }) => ({ bootOrder: order.split(/[\s,]+/).filter(Boolean) }),
});

/** @type {(vm: Vm, drive: Cdrom) => unknown} */
const bootOnce = (vm, { name, image }) => button('Boot once', {
  title: `Start ${vm.name} from ${image}?`, text: 'The regular boot order applies again when the guest reboots.',
  path: `vms/${vm.name}/start?bootFrom=${name}`,
});

/** @type {(nic: Partial<Nic>) => Input[]} */
const nicInputs = ({ bridge, vlan, model, mac }) => [
  { label: 'Bridge', name: 'bridge', now: bridge, choices: () => plain([...new Set([...(bridge ? [bridge] : []), ...bridgeNames()])]), isRequired: true },
  { label: 'VLAN', name: 'vlan', now: `${vlan ?? ''}`, placeholder: 'none' },
  { label: 'Model', name: 'model', now: model?.toLowerCase(), choices: () => plain(['virtio', 'e1000e', 'e1000', 'rtl8139']) },
  { label: 'MAC address', name: 'mac', now: mac, placeholder: mac ? 'unchanged' : 'automatic' },
];

const changeNic = (/** @type {Vm} */ shown, /** @type {Nic} */ old) => html`
  ${edit(shown, 'Edit NIC', { label: 'Save', text: 'The bridge and VLAN change at once. The guest keeps its IP address.', inputs: nicInputs(old) }, (vm, values) => ({
    nics: vm.nics.map((nic) => (nic.mac === old.mac ? { ...nic, vlan: undefined, ...values } : nic)),
  }))}
  ${edit(shown, 'Remove NIC', { title: `Remove NIC ${old.mac}?`, isDangerous: true }, (vm) => ({ nics: vm.nics.filter((nic) => nic.mac !== old.mac) }))}`;

/** Only the cluster knows whether the running guest can take a device. @type {(vm: Vm) => string} */
const additionHint = ({ state, secondary }) => (state === 'Stopped'
  ? 'This takes effect at the next start.'
  : `If the VM can take this without a reboot, it gets it at once${secondary ? ', and is then not protected until its second server has caught up' : ''}. Otherwise it waits for the next start or reboot.`);

const additions = (/** @type {Vm} */ shown) => html`<p class="actions">
  ${edit(shown, 'Add disk', {
    text: additionHint(shown),
    inputs: [
      { label: 'Name (that of a detached disk reattaches it)', name: 'name', placeholder: 'such as data', isRequired: true },
      { label: 'Size (a reattached disk grows to it)', name: 'sizeMiB', placeholder: 'such as 20G' },
      { label: 'Image', name: 'image', choices: () => [['', 'None (empty disk)'], ...plain(imageNames(false))] },
      { label: 'Bus', name: 'bus', now: shown.disks[0]?.bus.toLowerCase(), choices: () => [['virtio', `virtio${shown.system === 'WINDOWS' ? ' (needs the driver from the VirtIO ISO)' : ''}`], ['sata', 'sata (needs a reboot)']] },
    ],
  }, (vm, values) => ({ disks: [...vm.disks.filter(isGuestDisk), { kind: 'mirrored', ...values }, ...vm.disks.filter((disk) => !isGuestDisk(disk))] }))}
  ${edit(shown, 'Add CD drive', {
    inputs: [
      { label: 'Name', name: 'name', now: `cd${shown.cdroms.length + 1}`, isRequired: true },
      { label: 'ISO', name: 'image', choices: () => [['', 'None'], ...plain(imageNames(true))] },
    ],
  }, (vm, values) => ({ cdroms: [...vm.cdroms, values] }))}
  ${edit(shown, 'Add NIC', { text: additionHint(shown), inputs: nicInputs({ model: shown.nics[0]?.model }) }, (vm, values) => ({ nics: [...vm.nics, values] }))}</p>`;
