// Long operations and their progress.
import { refresh } from './background.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { item, mayOrder } from './ui.js';
import { bytes, time } from './words.js';
/** @import { Session, Task } from './types.js' */

/** @type {Record<string, string>} */
const OUTCOMES = { DONE: '✓ done', FAILED: '✕ failed', CANCELED: 'canceled' };

let finished = '';

export const isRunning = (/** @type {Task} */ task) => task.state === 'RUNNING';

export const progress = (/** @type {number} */ percent) => html`<progress max="100" .value=${percent} aria-label="Progress"></progress> ${percent}%`;

/** @type {(task: Task) => unknown} */
const taskProgress = (task) => (task.waitingFor
  ? html`<span class="soft">Waiting for ${task.waitingFor}</span>`
  : html`${progress(task.percent)}${task.totalBytes ? ` (this step: ${bytes(task.bytes ?? 0)} of ${bytes(task.totalBytes)})` : ''}`);

/** @type {(task: Task, me: Session) => unknown} */
export const taskItem = (task, me) => item(task.title, html`${time(task.startedAt)}, by ${task.user ?? 'Belay'} on ${task.node}${task.message ? html`: ${explain(task.message)}` : ''}`, isRunning(task)
  ? html`${taskProgress(task)} ${mayOrder(me) ? button('Stop task', {
    title: 'Stop this task?', text: task.title, method: 'DELETE', path: `tasks/${task.id}`,
  }) : nothing}`
  : html`<span class=${task.state === 'FAILED' ? 'refusal' : 'soft'}>${OUTCOMES[task.state]}</span>`);

/**
 * Shows the running tasks and the newest one. When one ends, the page's lists are reloaded.
 *
 * @type {(tasks: Task[], me: Session) => unknown}
 */
export const currentTasks = (tasks, me) => {
  const ids = tasks.filter((task) => !isRunning(task)).map((task) => task.id).join();
  if (ids !== finished) refresh();
  finished = ids;
  const current = tasks.filter((task, i) => i === 0 || isRunning(task));
  return current.length ? html`<ul class="items tasks" aria-label="Tasks">${current.map((task) => taskItem(task, me))}</ul>` : nothing;
};
