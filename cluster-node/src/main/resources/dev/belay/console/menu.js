// A button that opens a list of further buttons.
import { html, nothing } from './lit-html.js';

/** @type {(label: string, entries: unknown[]) => unknown} */
export const menu = (label, entries) => (entries.every((entry) => entry === nothing) ? nothing
  : html`<details class="menu"><summary class="button">${label}</summary><div>${entries}</div></details>`);

/** Moves the focus out of the list first, so that a dialog can return it. */
function close(/** @type {Element} */ open) {
  if (open.contains(document.activeElement)) open.querySelector('summary')?.focus();
  open.removeAttribute('open');
}

addEventListener('click', ({ target }) => {
  document.querySelectorAll('.menu[open]').forEach((open) => {
    if (!open.querySelector('summary')?.contains(/** @type {Node} */ (target))) close(open);
  });
}, true);

addEventListener('keydown', ({ key }) => {
  if (key === 'Escape') document.querySelectorAll('.menu[open]').forEach(close);
});
