// The page that imports VMs of other hypervisors.
import { send } from './cluster.js';
import { bridgeNames } from './devices.js';
import { explain } from './explain.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { given } from './orders.js';
import { currentTasks } from './tasks.js';
import { onServer, redraw, refusal } from './ui.js';
/** @import { Page, Problem, Task } from './types.js' */

/** @type {{isSent?: boolean, problem?: Problem, vms?: {file: {name: string}, summary: string[], warnings: string[]}[]}} */
let state = {};

export const needs = () => ({ tasks: 'tasks' });

export const view = (/** @type {Page & {tasks: Task[]}} */ { overview, me, tasks }) => html`
  ${headline('quiet', '+', 'Import a VM', 'From Hyper-V, XenServer, XCP-ng, VMware, Proxmox or libvirt. The source is not changed, and the new VM is stopped.')}
  ${onServer(overview, html`<form class="new" @submit=${submit}>
    <div>
      <label class="field">Export file or directory on ${overview.node} <input name="path" placeholder="such as /mnt/export/files.ova" required></label>
      <label class="field">Name <input name="name" placeholder="from the export" autocapitalize="off"></label>
      <label class="field">Operating system <select name="system"><option value="">From the export</option><option value="linux">Linux</option><option value="windows">Windows</option></select></label>
      <label class="field">Network bridge <select name="bridge"><option value="">Same name as in the export</option>${bridgeNames().map((name) => html`<option>${name}</option>`)}</select></label>
      <label class="field">Storage <input name="storage" placeholder="mirrored, or a shared directory, rbd:POOL or lun:WWID" autocapitalize="off"></label>
      <details><summary>Map single networks and disks</summary>
        <label class="field">Networks, one per line <textarea name="networks" rows="2" placeholder="VM Network=br0:20"></textarea></label>
        <label class="field">Disks, one per line <textarea name="disks" rows="2" placeholder="scsi0=/mnt/export/disk.raw"></textarea></label>
      </details>
      <p class="actions"><button ?disabled=${state.isSent}>Preview</button> <button name="import" ?disabled=${state.isSent}>Start import</button></p>
    </div>
    <div role="status">${refusal(state.problem)} ${state.vms?.map(({ file: { name }, summary, warnings }) => html`
      <pre>${summary.join('\n')}</pre> ${warnings.map((warning) => html`<p class="concern warn">${explain(warning)}</p>`)}
      ${overview.vms.some((vm) => vm.name === name) ? html`<p class="actions"><a class="button" href="#/vm/${name}">Open ${name}</a></p>` : nothing}`)}</div>
  </form>`)}
  ${currentTasks(tasks.filter((task) => task.operation === 'importVms'), me)}`;

/** An import is previewed too, so that its warnings are shown. */
async function submit(/** @type {SubmitEvent} */ event) {
  event.preventDefault();
  const form = new FormData(/** @type {HTMLFormElement} */ (event.target), event.submitter);
  const text = (/** @type {string} */ name) => String(form.get(name)).trim();
  const lines = (/** @type {string} */ name) => text(name).split('\n').map((line) => line.trim()).filter(Boolean);
  const body = { ...given({ path: text('path'), name: text('name'), system: text('system'), storage: text('storage') }), networks: [...lines('networks'), ...lines('bridge')], disks: lines('disks') };
  state = { isSent: true };
  redraw();
  const preview = await send('POST', 'imports?dryRun=true', body);
  const { problem } = !preview.problem && form.has('import') ? await send('POST', 'imports', body) : preview;
  state = { problem, vms: preview.answer?.vms };
  redraw();
}
