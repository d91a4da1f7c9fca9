// The sentence that each page begins with.
import { cluster } from './cluster.js';
import { html } from './lit-html.js';

/** @type {(tone: string, sign: string, title: unknown, text: unknown) => unknown} */
export const headline = (tone, sign, title, text) => html`<div class="headline ${cluster.isHeard ? tone : 'quiet'}">
  <span class="sign" aria-hidden="true">${cluster.isHeard ? sign : '?'}</span>
  <h1 tabindex="-1">${cluster.isHeard ? '' : 'Last known: '}${title}</h1>
  <p class="soft">${text}</p>
</div>`;
