// Edits a VM's whole specification. It saves only if nobody else has changed the VM since it was loaded.
import { changeList } from './change.js';
import { problemOf, send } from './cluster.js';
import { html, nothing } from './lit-html.js';
import { redraw, refusal } from './ui.js';
/** @import { Change, Problem } from './types.js' */

/** @typedef {{name: string, text?: string, original?: string, etag?: string, isSent?: boolean, problem?: Problem, result?: unknown}} Draft */

/** It survives a visit to another tab if it has unsaved edits. @type {Draft} */
let draft = { name: '' };

addEventListener('hashchange', () => {
  if (draft.text === draft.original) draft = { name: '' };
});

/** @type {(name: string, result?: unknown) => Promise<void>} */
async function load(name, result) {
  /** @type {Draft} */
  const own = { name, result };
  draft = own;
  try {
    const response = await fetch(`api/v1/vms/${name}/specification`);
    if (response.ok) {
      const text = await response.text();
      Object.assign(own, { text, original: text, etag: response.headers.get('ETag') });
    } else {
      own.problem = await problemOf(response);
    }
  } catch {
    own.problem = { detail: 'The node did not respond.', hint: '' };
  }
  redraw();
}

async function submit(/** @type {SubmitEvent} */ event) {
  event.preventDefault();
  const own = draft;
  const isPreview = event.submitter?.getAttribute('name') === 'preview';
  Object.assign(own, { isSent: true, problem: undefined, result: undefined });
  redraw();
  const { answer, problem } = await send('PUT', `vms/${own.name}${isPreview ? '?dryRun=true' : ''}`, own.text, { 'If-Match': own.etag ?? '' });
  Object.assign(own, { isSent: false, problem });
  if (!problem && isPreview) own.result = previewOf(answer);
  else if (!problem) await load(own.name, html`<p>Saved.</p>${warningsOf(answer)}`);
  redraw();
}

const warningsOf = (/** @type {{warnings: string[]}} */ { warnings }) => warnings.map((text) => html`<p>! ${text}</p>`);

const previewOf = (/** @type {{changes: Change[], pending: string[], warnings: string[]}} */ answer) =>
  html`${answer.changes.length ? changeList(answer.changes, answer.pending) : html`<p>Nothing would change.</p>`}${warningsOf(answer)}`;

function type(/** @type {InputEvent} */ { target }) {
  Object.assign(draft, { text: /** @type {HTMLTextAreaElement} */ (target).value, result: undefined });
  redraw();
}

/** @type {(name: string, mayEdit: boolean) => unknown} */
export function yamlEditor(name, mayEdit) {
  if (draft.name !== name) load(name);
  const isIdle = draft.isSent || draft.text === draft.original;
  return html`<form id="yaml" @submit=${submit}><h2><label for="specification">Specification</label></h2>
    ${draft.text === undefined ? nothing : html`<textarea id="specification" name="specification" rows="24" spellcheck="false" ?readonly=${!mayEdit} .value=${draft.text} @input=${type}></textarea>`}
    ${refusal(draft.problem)} <div role="status">${draft.result}</div>
    <p class="actions">${mayEdit ? html`<button ?disabled=${isIdle}>Save</button> <button name="preview" ?disabled=${isIdle}>Preview changes</button>` : nothing}
      <button type="button" @click=${() => load(name)}>${draft.text === draft.original ? 'Reload' : 'Discard edits and reload'}</button></p></form>`;
}
