// A guest's serial console: what it wrote last, and a terminal for those who may type there.
import { get } from './cluster.js';
import { explain } from './explain.js';
import { Guest, keyboard, run } from './guest.js';
import { headline } from './headline.js';
import { html } from './lit-html.js';
import { mayOrder } from './ui.js';

const AGAIN_MS = 3000;

/** This waits for every server, also for a dead one, so the page itself does not wait for it. */
const written = (name) => get(`vms/${encodeURIComponent(name)}/console?lines=500`).catch(() => null);

export const needs = (name) => ({ vm: `vms/${encodeURIComponent(name)}` });

export function view({ vm, me, name }) {
  if (!vm) return headline('quiet', '?', `VM ${name} not found`, 'It may have been deleted.');
  return html`
    <h1 tabindex="-1">Serial console: <a href="#/vm/${name}">${name}</a></h1>
    <p class="soft">${explain(vm.explanation)}</p>
    ${mayOrder(me) && vm.primary
      ? html`${keyboard()}<vm-terminal class="guest" name=${name} run=${run(vm)}></vm-terminal>`
      : html`<vm-written name=${name} tabindex="0"></vm-written>`}
    <p class="soft">For boot messages and a login prompt, a Linux guest needs <code>console=ttyS0</code> on its kernel command line.</p>`;
}

// What a guest writes is no change of the cluster, so it is read on a timer of its own.
customElements.define('vm-written', class extends HTMLElement {
  async connectedCallback() {
    while (this.isConnected) {
      const text = await written(this.getAttribute('name'));
      const shown = text === '' ? 'No console output yet.' : text;
      if (shown !== null && shown !== this.textContent) this.textContent = shown;
      await new Promise((done) => setTimeout(done, AGAIN_MS));
    }
  }
});

/** The page's policy refuses the style elements that xterm.js makes, but takes their rules from a script. */
function adopt(style) {
  const sheet = new CSSStyleSheet();
  const copy = () => sheet.replaceSync(style.textContent);
  new MutationObserver(copy).observe(style, { childList: true });
  copy();
  return sheet;
}

customElements.define('vm-terminal', class extends Guest {
  async load() {
    const { Terminal } = await import('./xterm/lib/xterm.mjs');
    const styles = Object.assign(document.createElement('link'), { rel: 'stylesheet', href: 'console/xterm/css/xterm.css' });
    await new Promise((onload, onerror) => this.append(Object.assign(styles, { onload, onerror })));
    if (!this.isConnected) return;
    // A serial line does not tell its size, and guests take it for this one.
    this.terminal = new Terminal({ cols: 80, rows: 24, fontFamily: 'ui-monospace, monospace' });
    this.terminal.open(this);
    // Whoever goes through the page by Tab would never get past the terminal.
    this.terminal.textarea.tabIndex = -1;
    document.adoptedStyleSheets = [...this.querySelectorAll('style')].map(adopt);
    this.terminal.onData((keys) => this.line?.readyState === WebSocket.OPEN && this.line.send(keys));
  }

  open(ended) {
    const line = new WebSocket(this.address('console/stream'));
    this.line = line;
    line.binaryType = 'arraybuffer';
    // What the guest writes now waits for what it wrote before.
    let shown;
    line.onopen = () => {
      shown = this.recall(line).then(() => { if (line.readyState === WebSocket.OPEN) this.dataset.state = 'connected'; });
    };
    line.onmessage = ({ data }) => shown.then(() => this.terminal.write(new Uint8Array(data)));
    line.onclose = ended;
    return () => line.close();
  }

  /** Shows what the guest wrote before, unless this terminal has shown that run of it already. */
  async recall(line) {
    const name = this.getAttribute('name');
    const which = `${name} ${this.getAttribute('run')}`;
    if (this.recalled === which) return;
    const text = await written(name);
    if (line.readyState !== WebSocket.OPEN) return;
    this.recalled = which;
    this.terminal.reset();
    this.terminal.write((text ?? '').replaceAll('\n', '\r\n'));
  }

  enter() {
    this.terminal?.focus();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.terminal?.dispose();
  }
});
