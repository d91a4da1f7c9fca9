// What a guest's screen and its serial console have in common: a line to the guest that follows it from server to
// server, and a way in and out for the keyboard.
import { html } from './lit-html.js';

const AGAIN_MS = 1000;

/** The guest gets every key, Tab among them, so the keyboard needs a way of its own in and out. */
export const keyboard = (buttons = '') => html`<p class="actions">
  <button id="type" @click=${() => document.querySelector('.guest').enter()}>Capture keyboard</button> ${buttons}
  <span class="soft">Press Ctrl-] to release the keyboard.</span></p>`;

/** Tells which run of a VM is meant; empty: it runs nowhere. */
export const run = (vm) => (vm.primary ? `${vm.primary} ${vm.epoch}` : '');

/**
 * An element with a line to the guest that its attributes `name` and `run` tell.
 *
 * A subclass has `load()`, which fetches its library; `enter()`,
 * which takes the keyboard; and `open(ended)`, which opens the line and returns what closes it.
 */
export class Guest extends HTMLElement {
  static observedAttributes = ['name', 'run'];

  #isLoaded = false;
  #isLeaving = false;
  #close = null;
  #again = 0;

  constructor() {
    super();
    this.addEventListener('keydown', (event) => this.#pressed(event), true);
    this.addEventListener('keyup', (event) => this.#released(event), true);
  }

  async connectedCallback() {
    try {
      await this.load();
    } catch {
      this.textContent = 'The viewer failed to load. Reload the page.';
      return;
    }
    this.#isLoaded = true;
    this.#connect();
  }

  /** A line to a server that has lost its power may stay open for long, so the line does not wait for its own end. */
  attributeChangedCallback() {
    if (this.#isLoaded) this.#connect();
  }

  disconnectedCallback() {
    this.#hangUp();
  }

  /** Tells where a WebSocket of this guest is. */
  address(door) {
    const address = new URL(`api/v1/vms/${encodeURIComponent(this.getAttribute('name'))}/${door}`, location.href);
    address.protocol = address.protocol.replace('http', 'ws');
    return address.href;
  }

  #connect() {
    this.#hangUp();
    if (!this.isConnected || !this.getAttribute('run')) return;
    const close = this.open(() => {
      if (this.#close !== close) return;
      this.#close = null;
      this.dataset.state = 'waiting';
      this.#again = setTimeout(() => this.#connect(), AGAIN_MS);
    });
    this.#close = close;
  }

  #hangUp() {
    clearTimeout(this.#again);
    const close = this.#close;
    this.#close = null;
    this.dataset.state = 'waiting';
    close?.();
  }

  #pressed(event) {
    // Some systems tell AltGr as Ctrl with Alt.
    if (!event.ctrlKey || event.altKey || (event.key !== ']' && event.code !== 'BracketRight')) return;
    event.preventDefault();
    event.stopPropagation();
    this.#isLeaving = true;
  }

  /** The guest has seen Ctrl go down, and keeps the keyboard until it has seen it go up. */
  #released(event) {
    if (!this.#isLeaving || event.ctrlKey) return;
    this.#isLeaving = false;
    document.querySelector('#type')?.focus();
  }
}
