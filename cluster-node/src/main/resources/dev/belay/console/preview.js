// A small picture of a VM's screen.
import { html, nothing } from './lit-html.js';
import { redraw } from './ui.js';
/** @import { Vm } from './types.js' */

const REFRESH_MS = 5000;

let shot = { name: '', url: '', askedAt: 0, isPending: false };

/** The page's security policy allows data URLs, but not blob URLs. */
async function fetchShot(/** @type {string} */ name) {
  const response = await fetch(`api/v1/vms/${name}/screenshot`, { signal: AbortSignal.timeout(15_000) });
  if (!response.ok) return '';
  const reader = new FileReader();
  reader.readAsDataURL(await response.blob());
  await new Promise((done) => { reader.onloadend = done; });
  return String(reader.result);
}

/** @type {(vm: Vm, mayOpen: boolean) => unknown} */
export function preview({ name, screen, primary, state, adopted }, mayOpen) {
  if (!screen || adopted || !primary || state === 'Starting') return nothing;
  if (shot.name !== name) shot = { name, url: '', askedAt: 0, isPending: false };
  const own = shot;
  if (!own.isPending && !document.hidden && Date.now() - own.askedAt > REFRESH_MS) {
    own.isPending = true;
    fetchShot(name).catch(() => '').then((url) => {
      Object.assign(own, { url, askedAt: Date.now(), isPending: false });
      redraw();
    });
  }
  const picture = own.url ? html`<img src=${own.url} alt="The screen of ${name}">` : html`<span>No picture yet</span>`;
  return mayOpen ? html`<a class="preview" href="#/screen/${name}">${picture}</a>` : html`<div class="preview">${picture}</div>`;
}
