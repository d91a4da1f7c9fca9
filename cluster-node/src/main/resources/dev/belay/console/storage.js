// The page with images, free disk space and orphaned disks.
import { loaded } from './background.js';
import { send } from './cluster.js';
import { explain } from './explain.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { diskSpace } from './load.js';
import { button } from './orders.js';
import { currentTasks } from './tasks.js';
import { item, items, onServer, operatesAllVms } from './ui.js';
import { proposal, uploadButton, uploadStatus } from './upload.js';
import { bytes, gib, time } from './words.js';
/** @import { Image, Page, Session, Task } from './types.js' */

/** @typedef {{server: string, vm: string, disk: string, path: string, usedMiB: number, written: string, free: boolean, explanation: string}} DiskFile */

export const needs = () => ({ tasks: 'tasks' });

export const view = (/** @type {Page & {tasks: Task[]}} */ { overview, me, tasks }) => html`
  ${headline('quiet', '≡', 'Storage', 'ISOs and disk images are copied to all servers.')}
  <section id="images"><h2>Images</h2>
    ${operatesAllVms(me) ? onServer(overview, html`<p class="actions">${uploadButton()} ${download(me)}</p>`) : nothing}
    ${uploadStatus()}
    ${currentTasks(tasks.filter((task) => ['addImage', 'uploadImage'].includes(task.operation)), me)}
    ${loaded('images', (/** @type {Image[]} */ images) => items(images.map((image) => imageItem(image, me)), 'No images yet.'))}
  </section>
  <h2>Disk space</h2>
  <dl>${overview.nodes.filter((node) => node.role === 'server').map(({ name }) => html`<dt><a href="#/server/${name}">${name}</a></dt><dd>${diskSpace(name)}</dd>`)}</dl>
  <section id="orphans"><h2>Orphaned disks</h2>
    ${loaded('disks', (/** @type {{disks: DiskFile[]}} */ { disks }) =>
    items(disks.filter((file) => file.free).map((file) => orphanItem(file, me)), 'None. Disks of deleted or reverted VMs, detached disks, and what a repair has set aside or saved appear here.'))}
  </section>`;

const download = (/** @type {Session} */ me) => button('Download from URL', {
  title: 'Download an image', label: 'Download', text: 'The server downloads it by HTTP or HTTPS. You can leave this page.',
  inputs: [
    { label: 'URL', name: 'url', isRequired: true },
    { label: 'Image name', name: 'name', placeholder: 'from the file name' },
    { label: 'SHA-256 checksum', name: 'sha256', placeholder: 'optional' },
    ...(me.role === 'ADMIN' ? [{ label: 'Loopback, link-local or node address', name: 'allowLocal', choices: () => [['false', 'Refuse'], ['true', 'Allow']] }] : []),
  ],
  run: ({ url, name, sha256, allowLocal }) => {
    const query = new URLSearchParams({ url, ...(sha256 && { sha256 }), ...(allowLocal === 'true' && { allowLocal }) });
    return send('PUT', `images/${encodeURIComponent(name || proposal(url) || 'image')}?${query}`);
  },
});

/** @type {(image: Image, me: Session) => unknown} */
const imageItem = ({ name, medium, bytes: size, lacking, vms }, me) => item(
  name,
  `${medium ? 'ISO' : 'Disk image'}, ${bytes(size)}${vms.length ? `, used by ${vms.join(', ')}` : ''}${lacking.map(({ server, why }) => `. Not yet on ${server}: ${why}`).join('')}`,
  operatesAllVms(me) ? button('Remove', { title: `Remove ${name}?`, text: 'It is deleted from all servers.', method: 'DELETE', path: `images/${name}` }) : nothing,
);

/** @type {(file: DiskFile, me: Session) => unknown} */
const orphanItem = ({ server, vm, disk, path, usedMiB, written, explanation }, me) => item(
  `${disk} of ${vm}, on ${server}`,
  html`${gib(usedMiB)}, last written ${time(written)}. ${explain(explanation)}`,
  me.role === 'ADMIN' ? button('Delete', {
    title: `Delete this disk file on ${server}?`, text: `${path} is deleted permanently.`, method: 'DELETE', path: `disks?${new URLSearchParams({ server, path })}`,
  }) : nothing,
);
