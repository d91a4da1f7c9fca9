// What a guest shows, with its keyboard and mouse.
import { explain } from './explain.js';
import { Guest, keyboard, run } from './guest.js';
import { headline } from './headline.js';
import { html, nothing } from './lit-html.js';
import { button } from './orders.js';
import { paste } from './paste.js';
import { mayOrder } from './ui.js';

export const needs = (name) => ({ vm: `vms/${encodeURIComponent(name)}` });

const viewer = () => document.querySelector('vm-screen[data-state=connected]')?.viewer;

async function ctrlAltDel() {
  if (!viewer()) return { problem: { detail: 'The screen is not connected.', hint: '' } };
  viewer().sendCtrlAltDel();
  return {};
}

async function fullScreen() {
  await document.querySelector('vm-screen').requestFullscreen();
  viewer()?.focus();
}

export function view({ vm, me, name }) {
  if (!mayOrder(me)) return headline('quiet', '✕', 'Viewers cannot open a screen', 'It gives control of the guest, so it requires the operator role.');
  if (!vm) return headline('quiet', '?', `VM ${name} not found`, 'It may have been deleted.');
  return html`
    <h1 tabindex="-1">Screen: <a href="#/vm/${name}">${name}</a></h1>
    <p class="soft">${explain(vm.explanation)}</p>
    ${keyboard(html`${button('Ctrl-Alt-Del', { title: 'Send Ctrl-Alt-Del?', label: 'Send', text: 'Windows shows its login screen. Most other guests reboot.', run: ctrlAltDel, isDangerous: true })}
      ${paste(viewer)} ${document.fullscreenEnabled ? html`<button @click=${fullScreen}>Full screen</button>` : nothing}`)}
    <vm-screen class="guest" name=${name} run=${run(vm)}></vm-screen>
    ${vm.level === 'SYSTEM' ? html`<p class="soft">After a failover, the screen may jump back to an earlier state.</p>` : nothing}`;
}

customElements.define('vm-screen', class extends Guest {
  async load() {
    ({ default: this.Viewer } = await import('./novnc/core/rfb.js'));
  }

  open(ended) {
    const viewer = new this.Viewer(this, this.address('screen'));
    this.viewer = viewer;
    viewer.scaleViewport = true;
    viewer.addEventListener('connect', () => { this.dataset.state = 'connected'; });
    viewer.addEventListener('disconnect', ended);
    return () => {
      viewer.disconnect();
      // The viewer would keep its picture here until the other end has answered.
      this.lastElementChild?.setAttribute('hidden', '');
    };
  }

  enter() {
    this.viewer?.focus();
  }
});
