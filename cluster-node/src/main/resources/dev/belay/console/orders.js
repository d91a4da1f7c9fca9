// What somebody tells the cluster to do. It is asked back first, and the page then shows what became of it as it shows
// everything else: by what the node says.
import { send } from './cluster.js';
import { html, nothing } from './lit-html.js';

/** The order that somebody is about to give; null: none. */
let order = null;
let refusal = null;
let isSent = false;

const redraw = () => dispatchEvent(new Event('redraw'));

/** Buttons that the node would refuse to this person are not shown. */
export const mayOrder = (me) => me?.role !== 'VIEWER';

/**
 * A button that asks first.
 *
 * @param wish has the `title` and `text` of the question, the `path` below api/v1 with its `method`, and perhaps a
 *     `choice` of a query parameter: its `label`, its `name`, its `values`, each a pair of value and word, and its value `now`.
 *     Or it has `inputs`, each with `label`, `name`, its text `now` and perhaps `isFixed`; `body` then makes what is sent of
 *     a map of those that were changed. Its `label`, if any, is the text of the confirm button
 */
export const button = (label, wish) => html`<button @click=${() => ask({ label, ...wish })}>${label}…</button>`;

function ask(wish) {
  // What somebody chose or typed for the last order must not stand in this one.
  order = null;
  redraw();
  order = wish;
  refusal = null;
  redraw();
  document.querySelector('dialog').showModal();
}

const leave = () => document.querySelector('dialog').close();

async function give(event) {
  event.preventDefault();
  const form = new FormData(event.target);
  isSent = true;
  redraw();
  refusal = await send(order.method ?? 'POST', `${order.path}${order.choice ? `?${new URLSearchParams(form)}` : ''}`, order.body?.(changed(form)));
  isSent = false;
  if (!refusal) leave();
  redraw();
}

const changed = (form) => new Map(order.inputs
  .map(({ name, now }) => [name, form.get(name)?.trim() ?? now, now])
  .filter(([, text, now]) => text !== now));

const input = ({ label, name, now, isFixed }) => html`<label>${label}
  <input name=${name} value=${now} ?disabled=${isFixed} autocomplete="off" autocapitalize="off" spellcheck="false"></label>`;

export const dialog = () => html`<dialog aria-labelledby="order">${order ? html`
  <form @submit=${give}>
    <h2 id="order">${order.title}</h2>
    <p>${order.text}</p>
    ${order.choice ? html`<label>${order.choice.label}
      <select name=${order.choice.name}>${order.choice.values.map(([value, word]) => html`<option value=${value} ?selected=${value === order.choice.now}>${word}</option>`)}</select>
    </label>` : nothing}
    ${order.inputs?.map(input)}
    ${refusal ? html`<p class="refusal" role="alert">${refusal.detail} ${refusal.hint}</p>` : nothing}
    <p class="actions"><button ?disabled=${isSent}>${order.label}</button> <button type="button" @click=${leave}>Cancel</button></p>
  </form>` : nothing}</dialog>`;
