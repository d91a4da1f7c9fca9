// The results of restore tests, and the button that starts one.
import { explain } from './explain.js';
import { html } from './lit-html.js';
import { button } from './orders.js';
import { time } from './words.js';

/** @typedef {{at: string, backup: string, outcome: string, detail: string}} RestoreTest */

export const testResult = (/** @type {RestoreTest} */ { at, outcome, detail }) => (outcome === 'PASSED'
  ? html`<span>✓ Restore test passed ${time(at)}.</span>`
  : html`<span class="refusal">${outcome === 'FAILED' ? '✕ Restore test failed' : 'Not tested'} ${time(at)}: ${explain(detail.replace(/\.?$/, '.'))}</span>`);

/** @type {(vm: string, name: string, reference: string) => unknown} */
export const testButton = (vm, name, reference) => button('Test', {
  title: `Test ${name}?`, path: `vms/${vm}/restore-tests?from=${reference}`,
  text: 'A server verifies it, boots it without a network, and waits for the health check or guest agent. The VM keeps running.',
});
