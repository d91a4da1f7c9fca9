// Actions on the selected VMs. Each VM gets its own request and its own result.
import { latest } from './background.js';
import { get, send } from './cluster.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { menu } from './menu.js';
import { button, given } from './orders.js';
import { item, items, operatesAllVms, redraw } from './ui.js';
import { levelInput, power, targetInput, update } from './vm-actions.js';
import { plural } from './words.js';
/** @import { Order, Outcome, Values } from './orders.js' */
/** @import { Overview, Session, Vm } from './types.js' */

/** @typedef {(name: string, values: Values) => Promise<Outcome>} Request */
/** @typedef {(names: string[]) => Promise<string[]>} Arrange */

const MOST_NAMES = 20;
/** The cluster log lists no more running tasks than this. */
const MOST_TASKS = 100;

const targetChoices = () => /** @type {{name: string, directory: string}[]} */ (latest('backup-targets') ?? []).map(({ name, directory }) => [directory, `${name}: ${directory}`]);

/** @type {(path: string) => Request} */
const post = (path) => (name, values) => send('POST', `vms/${name}/${path}?${new URLSearchParams(given(values))}`);

/** @type {(change: (tags: string[], tag: string) => string[]) => Request} */
const retag = (change) => (name, { tag }) => update('PATCH', name, (vm) => ({ tags: change(vm.tags ?? [], tag) }));

/** A VM waits only for the VMs whose start was requested before its own. @type {Arrange} */
async function inStartOrder(names) {
  /** @type {Vm[]} */
  const vms = await get('vms');
  const unvisited = new Map(vms.map((vm) => [vm.name, vm.after ?? []]));
  /** @type {(name: string) => string[]} */
  const withDependencies = (name) => {
    const after = unvisited.get(name) ?? [];
    unvisited.delete(name);
    return [...after.flatMap(withDependencies), name];
  };
  return [...new Set(names.flatMap(withDependencies))].filter((name) => names.includes(name));
}

/** @type {Arrange} */
const withinTaskLimit = (names) => (names.length <= MOST_TASKS ? Promise.resolve(names)
  : Promise.reject({ detail: `Select at most ${MOST_TASKS} VMs.`, hint: 'A backup job can save any number.' }));

/** @type {(names: string[], order: Order, request: Request, arrange?: Arrange) => unknown} */
function bulk(names, order, request, arrange = (/** @type {string[]} */ all) => Promise.resolve(all)) {
  /** @type {(Outcome & {name: string})[]} */
  let outcomes = [];
  const listed = `${names.slice(0, MOST_NAMES).join(', ')}${names.length > MOST_NAMES ? ` and ${names.length - MOST_NAMES} more` : ''}`;
  return button(order.label ?? '', {
    ...order,
    text: `${order.text} This applies to ${listed}.`,
    progress: () => `${outcomes.length} of ${names.length} requests sent.`,
    // One at a time, so that each placement accounts for the one before.
    run: async (values, isCanceled) => {
      outcomes = [];
      const arranged = await arrange(names).catch((problem) => ({ detail: problem.detail ?? 'The node did not respond.', hint: problem.hint ?? '' }));
      if (!Array.isArray(arranged)) return { problem: arranged };
      for (const name of arranged) {
        if (isCanceled()) break;
        outcomes.push({ name, ...await request(name, values) });
        redraw();
      }
      return { answer: outcomes };
    },
    result: results,
  });
}

function results(/** @type {(Outcome & {name: string})[]} */ outcomes) {
  const refused = outcomes.filter(({ problem }) => problem);
  return html`<p role="status">${outcomes.length - refused.length} accepted, ${refused.length} failed.
    ${refused.length < outcomes.length ? html`<a href="#/activity">Activity</a> shows how the accepted ones end.` : nothing}</p>
    ${items([...refused, ...outcomes.filter(({ problem }) => !problem)].map(({ name, problem, answer }) =>
    item(name, explain(problem ? problem.detail : answer?.warnings?.join(' ')), problem ? html`<span class="refusal">✕ failed</span>` : '✓ accepted')), '')}`;
}

/** @type {(names: string[], overview: Overview, me: Session) => unknown} */
export function bulkActions(names, { nodes }, me) {
  if (!names.length) return html`<div class="actions bulk"><span class="soft">Select VMs to act on several at once.</span></div>`;
  const vms = plural(names.length, 'VM');
  const powerButton = (/** @type {(name: string) => Order} */ order) => bulk(names, order(vms), (name) => send('POST', order(name).path ?? ''), order === power.start ? inStartOrder : undefined);
  const tag = [{ label: 'Tag', name: 'tag', isRequired: true }];
  return html`<div class="actions bulk"><b>${names.length} selected</b> ${powerButton(power.start)}
    ${menu('Power', [power.shutDown, power.reboot, power.powerOff].map(powerButton))}
    ${menu('More', [
    bulk(names, { label: 'Migrate', title: `Live-migrate ${vms}?`, text: 'They keep running.', inputs: [targetInput(nodes)] }, post('move')),
    bulk(names, { label: 'Change protection level', title: `Protection level for ${vms}`, text: 'They keep running.', inputs: [levelInput()] }, post('protect')),
    bulk(names, { label: 'Take snapshot', title: `Take a snapshot of ${vms}`, text: 'It saves the disks, without memory.', inputs: [{ label: 'Name', name: 'as', isRequired: true }] }, post('snapshots'), withinTaskLimit),
    operatesAllVms(me) ? bulk(names, {
      label: 'Back up now', title: `Back up ${vms}`, text: 'They keep running.',
        inputs: [{ label: 'Target', name: 'to', choices: () => [['', "That of each VM's schedule or job"], ...targetChoices()] }],
    }, post('backup'), withinTaskLimit) : nothing,
    bulk(names, { label: 'Add tag', title: `Add a tag to ${vms}`, text: 'Backup jobs can select VMs by tag.', inputs: tag }, retag((tags, added) => [...new Set([...tags, added])])),
    bulk(names, { label: 'Remove tag', title: `Remove a tag from ${vms}`, text: 'A backup job for this tag no longer saves them.', inputs: tag }, retag((tags, removed) => tags.filter((one) => one !== removed))),
    bulk(names, { label: 'Delete', title: `Delete ${vms}?`, text: 'Only stopped VMs are deleted. Their disks and backups are kept. An adopted VM is also removed from libvirt.', isDangerous: true }, (name) => send('DELETE', `vms/${name}`)),
  ])}</div>`;
}
