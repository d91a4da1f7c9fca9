// Uploads an image. It continues while the user visits other pages of the console.
import { problemOf } from './cluster.js';
import { html, nothing } from './lit-html.js';
import { ask } from './orders.js';
import { progress } from './tasks.js';
import { item, redraw, refusal } from './ui.js';
/** @import { Problem } from './types.js' */

/** @type {?{name: string, percent: number, request: XMLHttpRequest}} */
let running = null;
/** @type {?Problem} */
let failure = null;

/** Derives an image name from a file name or URL. */
export const proposal = (/** @type {string} */ file) => file.replace(/[?#].*/, '').replace(/.*\//, '')
  .replace(/\.(iso|img|raw|qcow2|vmdk|vhdx?|vdi)$/i, '').replace(/[^\w.-]+/g, '-').replace(/^[_.-]+/, '').slice(0, 60);

export const uploadButton = () => html`<input type="file" name="file" hidden @change=${choose}>
  <button ?disabled=${Boolean(running)} @click=${() => /** @type {?HTMLElement} */ (document.querySelector('[type=file]'))?.click()}>Upload…</button>`;

export const uploadStatus = () => html`${refusal(failure)} ${running ? html`<ul class="items tasks">${item(`Upload ${running.name}`, 'Keep this browser tab open.',
  html`${progress(running.percent)} <button @click=${() => running?.request.abort()}>Cancel upload</button>`)}</ul>` : nothing}`;

function choose(/** @type {Event} */ event) {
  const input = /** @type {HTMLInputElement} */ (event.target);
  const file = input.files?.[0];
  input.value = '';
  if (!file) return;
  ask({
    title: `Upload ${file.name}`, label: 'Upload', text: 'The image is copied to all servers.',
    inputs: [{ label: 'Image name', name: 'name', now: proposal(file.name), isRequired: true }],
    run: async ({ name }) => {
      start(name, file);
      return {};
    },
  });
}

/** Unlike fetch, XMLHttpRequest reports the progress of a request body. */
function start(/** @type {string} */ name, /** @type {File} */ file) {
  const request = new XMLHttpRequest();
  const upload = { name, percent: 0, request };
  running = upload;
  failure = null;
  request.open('POST', `api/v1/images/${encodeURIComponent(name)}/upload`);
  request.setRequestHeader('Content-Type', 'application/octet-stream');
  request.setRequestHeader('Prefer', 'respond-async');
  request.upload.onprogress = ({ loaded, total }) => {
    upload.percent = Math.floor((100 * loaded) / (total || 1));
    redraw();
  };
  request.onerror = () => { failure = { detail: `The upload of ${name} was interrupted.`, hint: 'Check the connection and the free disk space, and try again.' }; };
  request.onloadend = async () => {
    if (request.status >= 400) failure = await problemOf(new Response(request.responseText, { status: request.status }));
    running = null;
    redraw();
  };
  request.send(file);
}

addEventListener('beforeunload', (event) => { if (running) event.preventDefault(); });
