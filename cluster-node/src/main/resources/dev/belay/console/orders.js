// The dialog that confirms an action and collects its inputs. The page then shows the outcome as the node reports it.
import { refresh } from './background.js';
import { send } from './cluster.js';
import { explain } from './explain.js';
import { html, nothing } from './lit-html.js';
import { capacityOverride, overridesCapacity, redraw, refusal } from './ui.js';
/** @import { Problem, Session } from './types.js' */

/**
 * @typedef {Record<string, string>} Values
 * @typedef {{answer?: any, problem?: Problem}} Outcome
 *
 * @typedef {object} Input
 * @property {string} label
 * @property {string} name
 * @property {string} [now] the initial value
 * @property {() => string[][]} [choices] makes it a list; each choice is a value and its label
 * @property {'password' | 'time' | 'lines'} [type]
 * @property {string} [placeholder]
 * @property {boolean} [isRequired]
 * @property {boolean} [isFixed]
 *
 * @typedef {object} Order
 * @property {string} title
 * @property {string} text
 * @property {unknown} [content] is shown below the text; a function is called at each drawing
 * @property {string} [label] of the confirm button
 * @property {Input[]} [inputs] without `body`, they are sent as query parameters
 * @property {string} [method]
 * @property {string} [path] below api/v1
 * @property {(values: Values) => object} [body]
 * @property {boolean} [isDangerous] by default, whether it deletes
 * @property {(values: Values, isCanceled: () => boolean) => Promise<Outcome>} [run] replaces the request to `path`
 * @property {() => string} [progress] is shown while `run` works
 * @property {(answer: any) => unknown} [result] shows the answer instead of closing the dialog
 */

/** @type {?{order: Order, chosen: Values, isSent?: boolean, problem?: Problem, result?: unknown}} */
let shown = null;

const isDangerous = (/** @type {Order} */ order) => order.isDangerous ?? order.method === 'DELETE';

/** @type {(label: string, order: Order, style?: string) => unknown} */
export const button = (label, order, style) => html`<button type="button" class=${style ?? (isDangerous(order) ? 'danger' : '')} @click=${() => ask({ label, ...order })}>${label}…</button>`;

/** Makes choices whose labels are their values. */
export const plain = (/** @type {string[]} */ values) => values.map((value) => [value, value]);

/** Leaves out empty inputs, so that the API applies its defaults. */
export const given = (/** @type {Values} */ values) => Object.fromEntries(Object.entries(values).filter(([, text]) => text));

export function ask(/** @type {Order} */ order) {
  // A remedy in one dialog may open another, which must not inherit its fields.
  shown = null;
  redraw();
  shown = { order, chosen: {} };
  redraw();
  const element = document.querySelector('dialog');
  if (!element?.open) element?.showModal();
  /** @type {HTMLElement | null | undefined} */ (element?.querySelector(isDangerous(order) ? '.cancel' : 'input:enabled, select, textarea, button'))?.focus();
}

/** Passwords and tokens must not stay in the page. */
function clear() {
  if (document.querySelector('dialog')?.open) return;
  shown = null;
  redraw();
}

const leave = () => document.querySelector('dialog')?.close();

/** @type {(order: Order, values: Values, isOverride: boolean) => Promise<Outcome>} */
function request({ method = 'POST', path = '', inputs, body }, values, isOverride) {
  const query = new URLSearchParams(inputs && !body ? given(values) : {});
  if (isOverride) query.set('overrideCapacity', 'true');
  return send(method, `${query}` ? `${path}${path.includes('?') ? '&' : '?'}${query}` : path, body?.(values));
}

async function give(/** @type {SubmitEvent} */ event) {
  event.preventDefault();
  const own = shown;
  if (!own) return;
  const { order } = own;
  const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
  const values = Object.fromEntries((order.inputs ?? []).map(({ name, now = '', type }) => {
    const text = String(form.get(name) ?? now);
    return [name, type ? text : text.trim()];
  }));
  Object.assign(own, { isSent: true, problem: undefined });
  redraw();
  const { answer, problem } = await (order.run?.(values, () => shown !== own) ?? request(order, values, overridesCapacity(event)));
  Object.assign(own, { isSent: false, problem, result: problem ? null : (order.result ?? warnings)(answer) });
  if (!problem && !own.result && shown === own) leave();
  refresh();
  redraw();
  if (problem) document.querySelector('dialog .actions')?.scrollIntoView({ block: 'nearest' }); // The error is above them.
}

export const warnings = (/** @type {{warnings?: string[]} | undefined} */ answer) =>
  (answer?.warnings?.length ? html`<p>Done, with warnings:</p>${answer.warnings.map((text) => html`<p>${explain(text)}</p>`)}` : null);

function control(/** @type {Input} */ { name, now = '', choices, type, placeholder = '', isRequired, isFixed }) {
  if (choices) {
    // The list may change while it is shown, and its elements are reused by position. The selection must follow its value.
    const chosen = shown?.chosen ?? {};
    const choose = (/** @type {Event} */ event) => {
      chosen[name] = /** @type {HTMLSelectElement} */ (event.target).value;
      redraw();
    };
    return html`<select name=${name} ?required=${isRequired} @change=${choose}>
      ${choices().map(([value, label]) => html`<option value=${value} .selected=${value === (chosen[name] ?? now)}>${label}</option>`)}</select>`;
  }
  return type === 'lines' ? html`<textarea name=${name} rows="4" spellcheck="false" placeholder=${placeholder} ?required=${isRequired} .value=${now}></textarea>`
    : html`<input name=${name} type=${type ?? 'text'} value=${now} placeholder=${placeholder} ?required=${isRequired} ?disabled=${isFixed}
      autocomplete="off" autocapitalize="off" spellcheck="false">`;
}

export const dialog = (/** @type {Session | undefined} */ me) => html`<dialog aria-labelledby="order" @close=${clear}>${shown ? html`
  <h2 id="order">${shown.order.title}</h2>
  ${shown.result ? html`${shown.result}<p class="actions"><button @click=${leave}>Close</button></p>` : html`<form @submit=${give}>
    <p>${shown.order.text}</p>
    ${typeof shown.order.content === 'function' ? shown.order.content() : shown.order.content}
    ${shown.order.inputs?.map((input) => html`<label>${input.label} ${control(input)}</label>`)}
    ${refusal(shown.problem)}
    ${shown.isSent && shown.order.progress ? html`<p role="status">${shown.order.progress()}</p>` : nothing}
    <p class="actions"><button class=${isDangerous(shown.order) ? 'primary danger' : 'primary'} ?disabled=${shown.isSent}>${shown.order.label}</button>
      ${shown.order.run ? nothing : capacityOverride(me, shown.problem)}
      <button type="button" class="cancel" @click=${leave}>Cancel</button></p>
  </form>`}` : nothing}</dialog>`;
