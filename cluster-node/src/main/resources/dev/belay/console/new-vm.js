// A new VM. The form writes a specification, and that text is what is sent: whoever needs more than the form has goes on
// in the text, or keeps it as a file.
import { create } from './cluster.js';
import { html, nothing } from './lit-html.js';
import { headline } from './overview.js';
import { levels } from './words.js';

const USUAL = { name: '', memory: '2G', cpus: '1', level: 'restart', image: '', size: '', medium: '', bridge: 'br0' };

/** Where the form has what the API calls so. */
const PLACES = {
  name: 'name',
  memoryMiB: 'memory',
  cpus: 'cpus',
  level: 'level',
  disks: 'image',
  'disks[0].image': 'image',
  'disks[0].sizeMiB': 'size',
  'cdroms[0].image': 'medium',
  'nics[0].bridge': 'bridge',
};

let form = { ...USUAL };
/** What somebody has typed instead of the form's text; null: nothing. */
let own = null;
let problem = null;
/** VMs that were made, but with a warning. */
let made = [];
let isSent = false;

export const needs = () => ({});

const redraw = () => dispatchEvent(new Event('redraw'));

/** A text with anything else in it is put in quotes, so that it stays one. */
const value = (text) => (/^[\w/][\w./-]*$/.test(text) && text !== 'null' ? text : JSON.stringify(text));

const fields = (object) => Object.entries(object)
  .filter(([, text]) => text.trim())
  .map(([name, text]) => `${name}: ${value(text.trim())}`);

const entry = (object) => `  - {${fields(object).join(', ')}}`;

function specification({ name, memory, cpus, level, image, size, medium, bridge }) {
  return [
    ...fields({ name, memoryMiB: memory, cpus, level }),
    'disks:', entry({ name: 'root', kind: 'mirrored', image, sizeMiB: size }),
    ...(medium.trim() ? ['cdroms:', entry({ name: 'install', image: medium })] : []),
    ...(bridge.trim() ? ['nics:', entry({ bridge })] : []),
    '',
  ].join('\n');
}

/** What the API says against each input, and what it says besides. */
function told() {
  const beside = {};
  const others = [];
  if (problem?.type?.endsWith(':name-taken') && own === null) {
    beside.name = `${problem.detail} ${problem.hint}`;
  } else if (problem?.faults) {
    for (const { field, why } of problem.faults) {
      const place = own === null && PLACES[field];
      if (place) beside[place] = beside[place] ? `${beside[place]}; ${why}` : why;
      else others.push(`${field}: ${why}`);
    }
  } else if (problem) {
    others.push(`${problem.detail} ${problem.hint}`);
  }
  return { beside, others };
}

function type({ target }) {
  form = { ...form, [target.name]: target.value };
  redraw();
}

function write({ target }) {
  if (own === null) problem = null;
  own = target.value;
  redraw();
}

function backToForm() {
  own = null;
  problem = null;
  redraw();
}

async function submit(event) {
  event.preventDefault();
  isSent = true;
  made = [];
  problem = null;
  redraw();
  const answer = await create(own ?? specification(form));
  isSent = false;
  problem = answer.problem ?? null;
  if (problem) {
    redraw();
    document.querySelector('[aria-invalid], textarea')?.focus();
    return;
  }
  form = { ...USUAL };
  own = null;
  made = answer.vms.filter((vm) => vm.warnings.length);
  if (made.length) redraw();
  else location.hash = answer.vms.length === 1 ? `#/vm/${answer.vms[0].name}` : '#/';
}

export function view() {
  const { beside, others } = told();
  const row = (name, label, control) => html`<div class="field">
    <label for=${`new-${name}`}>${label}</label>
    ${control({ id: `new-${name}`, why: beside[name] ? `why-${name}` : nothing })}
    ${beside[name] ? html`<small class="refusal why" id=${`why-${name}`}>${beside[name]}</small>` : nothing}
  </div>`;
  const input = (name, label, example) => row(name, label, ({ id, why }) => html`<input id=${id} name=${name}
    .value=${form[name]} placeholder=${example} ?disabled=${own !== null} autocomplete="off" autocapitalize="off" spellcheck="false"
    aria-invalid=${why === nothing ? nothing : 'true'} aria-describedby=${why} @input=${type}>`);
  return html`
    ${headline('quiet', '+', 'Create a VM', 'The VM starts immediately, and its disk is replicated to a second server.')}
    ${made.map((vm) => html`<div class="concern warn" role="status"><b><a href="#/vm/${vm.name}">${vm.name}</a> was created with warnings:</b>
      ${vm.warnings.map((warning) => html`<p>${warning}</p>`)}</div>`)}
    <form class="new" @submit=${submit}>
      <div>
        ${input('name', 'Name', 'web')}
        ${input('memory', 'Memory', '2G')}
        ${input('cpus', 'CPUs', '1')}
        ${row('level', 'Protection level', ({ id, why }) => html`<select id=${id} name="level" ?disabled=${own !== null}
          aria-invalid=${why === nothing ? nothing : 'true'} aria-describedby=${why} @change=${type}>
          ${Object.entries(levels).map(([level, what]) => html`<option value=${level.toLowerCase()}
            ?selected=${form.level === level.toLowerCase()}>${level.toLowerCase()}: ${what}</option>`)}</select>`)}
        ${input('image', 'Disk image (cluster image or file path)', 'none (empty disk)')}
        ${input('size', 'Disk size', form.image ? 'same as the image' : '20G')}
        ${input('medium', 'Installation ISO (cluster image or file path)', 'none')}
        ${input('bridge', 'Network bridge', 'none')}
      </div>
      <div>
        <label for="new-text">YAML</label>
        <textarea id="new-text" rows="14" spellcheck="false" .value=${own ?? specification(form)} @input=${write}></textarea>
        ${own === null
          ? html`<p class="soft">Edit the YAML for more options, or save it as a file for <code>belay vm create -f</code>.</p>`
          : html`<p>The form is disabled because you edited the YAML. <button type="button" @click=${backToForm}>Discard YAML edits</button></p>`}
      </div>
      <div class="send">
        ${others.length ? html`<div role="alert">${others.map((text) => html`<p class="refusal">${text}</p>`)}</div>` : nothing}
        <button ?disabled=${isSent}>${isSent ? 'Creating…' : 'Create'}</button>
      </div>
    </form>`;
}
