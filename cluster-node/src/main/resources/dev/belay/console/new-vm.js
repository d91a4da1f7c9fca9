// A new VM. The form writes a specification, and that text is what is sent: whoever needs more than the form has goes on
// in the text, or keeps it as a file.
import { send } from './cluster.js';
import { bridgeNames, imageNames } from './devices.js';
import { explain } from './explain.js';
import { headline } from './headline.js';
import { CHECK_TYPES } from './health-check.js';
import { html, nothing } from './lit-html.js';
import { plain } from './orders.js';
import { capacityOverride, operatesAllVms, overridesCapacity, redraw, split } from './ui.js';
import { levels } from './words.js';

const USUAL = { name: '', memory: '2G', cpus: '1', level: 'restart', image: '', size: '', medium: '', system: 'linux', firmware: 'bios', bridge: null, vlan: '', agent: 'yes', check: '', drivers: '', timeZone: '', sshKey: '', address: '', gateway: '', dns: '' };
const WINDOWS = { memory: '4G', cpus: '2', firmware: 'uefi-secure', timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone };
const emptyDisk = (system) => (system === 'windows' ? '80G' : '20G');
/** The API would take a bare number for MiB. */
const diskSize = (size) => (/^[\d.]+$/.test(size.trim()) ? `${size.trim()}G` : size);
/** The last choice of a list, which turns it into a text field. No image or bridge has this name. */
const OTHER = '/';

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
  'nics[0].vlan': 'vlan',
  firmware: 'firmware',
  timeZone: 'timeZone',
  healthCheck: 'check',
  'healthCheck.type': 'check',
  'cloudInit.sshKeys[0]': 'sshKey',
  'cloudInit.address': 'address',
  'cloudInit.gateway': 'gateway',
  'cloudInit.dns[0]': 'dns',
};

let form = { ...USUAL };
/** What somebody has typed instead of the form's text; null: nothing. */
let own = null;
let problem = null;
/** VMs that were made, but with a warning. */
let made = [];
let isSent = false;
/** The lists that became text fields. */
const typed = new Set();

/** The form, with the first bridge until the user chooses one. */
const filled = () => ({ ...form, bridge: form.bridge ?? bridgeNames().find((name) => /^(vm)?br\d/.test(name)) ?? bridgeNames()[0] ?? 'br0' });

export const needs = () => ({});

/** A text with anything else in it is put in quotes, so that it stays one. */
const value = (text) => (/^[\w/][\w./-]*$/.test(text) && text !== 'null' ? text : JSON.stringify(text));

const fields = (object) => Object.entries(object)
  .filter(([, text]) => text.trim())
  .map(([name, text]) => `${name}: ${value(text.trim())}`);

const entry = (object) => `  - {${fields(object).join(', ')}}`;

/** @type {(form: Record<string, string>) => string[]} */
function cloudInit({ sshKey, address, gateway, dns }) {
  const lines = [
    ...(sshKey.trim() ? [`sshKeys: [${value(sshKey.trim())}]`] : []),
    ...fields({ address, gateway }),
    ...(dns.trim() ? [`dns: [${split(dns).map(value).join(', ')}]`] : []),
  ];
  return lines.length ? ['cloudInit:', ...lines.map((line) => `  ${line}`)] : [];
}

function specification({ name, memory, cpus, level, image, size, medium, system, firmware, bridge, vlan, agent, check, drivers, timeZone, ...firstBoot }) {
  // The Windows installer has no VirtIO drivers.
  const [bus, model] = system === 'windows' && !drivers.trim() ? ['sata', 'e1000e'] : ['', ''];
  const cdroms = Object.entries({ install: medium, drivers }).filter(([, iso]) => iso.trim());
  return [
    ...fields({ name, memoryMiB: memory, cpus, level, system, firmware, timeZone, guestAgent: agent }),
    ...(check ? [`healthCheck: {type: ${check}}`] : []),
    'disks:', entry({ name: 'root', kind: 'mirrored', image, sizeMiB: diskSize(size) || (image ? '' : emptyDisk(system)), bus }),
    ...(cdroms.length ? ['cdroms:', ...cdroms.map(([drive, iso]) => entry({ name: drive, image: iso }))] : []),
    ...(bridge.trim() ? ['nics:', entry({ bridge, vlan, model })] : []),
    ...cloudInit(firstBoot),
    '',
  ].join('\n');
}

/** What the API says against each input, and what it says besides. */
function told() {
  const beside = {};
  const others = [];
  if (problem?.type?.endsWith(':name-taken') && own === null) {
    beside.name = 'A VM with this name already exists. Choose another name.';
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
  const isOther = target.localName === 'select' && target.value === OTHER;
  if (isOther) typed.add(target.name);
  form = { ...form, [target.name]: isOther ? '' : target.value };
  if (target.name === 'system') useDefaultsOfSystem();
  redraw();
}

/** Leaves alone what the user has changed. */
function useDefaultsOfSystem() {
  const isWindows = form.system === 'windows';
  const [old, wanted] = isWindows ? [USUAL, WINDOWS] : [WINDOWS, USUAL];
  for (const field of Object.keys(WINDOWS)) if (form[field] === old[field]) form[field] = wanted[field];
  form.drivers = isWindows ? imageNames(true).find((iso) => /virtio-win/.test(iso)) ?? '' : '';
  if (!isWindows) form.timeZone = '';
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
  const outcome = await send('POST', overridesCapacity(event) ? 'vms?overrideCapacity=true' : 'vms', own ?? specification(filled()));
  isSent = false;
  problem = outcome.problem ?? null;
  if (problem) {
    redraw();
    document.querySelector('[aria-invalid], textarea')?.focus();
    return;
  }
  form = { ...USUAL };
  own = null;
  typed.clear();
  const vms = [outcome.answer].flat();
  made = vms.filter((vm) => vm.warnings.length);
  if (made.length) redraw();
  else location.hash = vms.length === 1 ? `#/vm/${vms[0].name}` : '#/';
}

export function view({ me }) {
  const { beside, others } = told();
  const row = (name, label, control) => html`<div class="field">
    <label for=${`new-${name}`}>${label}</label>
    ${control({ id: `new-${name}`, why: beside[name] ? `why-${name}` : nothing })}
    ${beside[name] ? html`<small class="refusal why" id=${`why-${name}`}>${explain(beside[name])}</small>` : nothing}
  </div>`;
  const input = (name, label, example) => row(name, label, ({ id, why }) => html`<input id=${id} name=${name}
    .value=${form[name]} placeholder=${example} ?disabled=${own !== null} autocomplete="off" autocapitalize="off" spellcheck="false"
    aria-invalid=${why === nothing ? nothing : 'true'} aria-describedby=${why} @input=${type}>`);
  const select = (name, label, choices) => row(name, label, ({ id, why }) => html`<select id=${id} name=${name} ?disabled=${own !== null}
    aria-invalid=${why === nothing ? nothing : 'true'} aria-describedby=${why} @change=${type}>
    ${choices.map(([choice, text]) => html`<option value=${choice} .selected=${filled()[name] === choice}>${text}</option>`)}</select>`);
  const list = (name, label, names, other) => (typed.has(name) ? input(name, label, 'none')
    : select(name, label, [['', 'None'], ...plain([...new Set([...names, filled()[name]])].filter(Boolean)), [OTHER, other]]));
  return html`
    ${headline('quiet', '+', 'Create a VM', 'The VM starts immediately, and its disk is replicated to a second server.')}
    ${operatesAllVms(me) ? html`<p class="actions"><a class="button" href="#/storage">Upload an ISO or image</a> <a class="button" href="#/import">Import a VM</a></p>` : nothing}
    ${made.map((vm) => html`<div class="concern warn" role="status"><b><a href="#/vm/${vm.name}">${vm.name}</a> was created with warnings:</b>
      ${vm.warnings.map((warning) => html`<p>${explain(warning)}</p>`)}</div>`)}
    <form class="new" @submit=${submit}>
      <div>
        ${input('name', 'Name', 'web')}
        ${input('memory', 'Memory', '2G')}
        ${input('cpus', 'CPUs', '1')}
        ${select('level', 'Protection level', Object.entries(levels).map(([level, what]) => [level.toLowerCase(), `${level.toLowerCase()}: ${what}`]))}
        ${select('system', 'Operating system', [['linux', 'Linux or other'], ['windows', 'Windows']])}
        ${select('firmware', 'Firmware', [['bios', 'BIOS'], ['uefi', 'UEFI'], ['uefi-secure', 'UEFI with Secure Boot']])}
        ${list('medium', 'Installation ISO', imageNames(true), 'ISO file on the servers…')}
        ${form.system === 'windows' ? html`${list('drivers', 'VirtIO driver ISO (without it, Windows gets slower SATA and e1000e devices)', imageNames(true), 'ISO file on the servers…')}
          ${input('timeZone', 'Time zone of the guest', 'UTC')}` : nothing}
        ${list('image', 'Disk image', imageNames(false), 'Image file on the servers…')}
        ${input('size', 'Disk size (GiB, or with a unit)', form.image ? 'same as the image' : emptyDisk(form.system))}
        ${list('bridge', 'Network bridge', bridgeNames(), 'Another bridge…')}
        ${input('vlan', 'VLAN', 'none')}
        ${select('agent', 'Guest agent', [['yes', 'On: consistent backups, and addresses in the list'], ['no', 'Off']])}
        ${select('check', 'Health check', CHECK_TYPES.filter(([kind]) => kind !== 'tcp'))}
      </div>
      <div>
        <fieldset><legend>cloud-init, for a cloud image</legend>
          ${input('sshKey', 'SSH public key', 'ssh-ed25519 AAAA…')}
          ${input('address', 'IP address and prefix', 'DHCP, or such as 192.0.2.7/24')}
          ${input('gateway', 'Gateway', 'none')}
          ${input('dns', 'DNS servers (comma-separated)', 'none')}
        </fieldset>
        <label for="new-text">YAML</label>
        <textarea id="new-text" rows="14" spellcheck="false" .value=${own ?? specification(filled())} @input=${write}></textarea>
        ${own === null
          ? html`<p class="soft">Edit the YAML for more options.</p>`
          : html`<p>The form is disabled because you edited the YAML. <button type="button" @click=${backToForm}>Discard YAML edits</button></p>`}
      </div>
      <div class="send">
        ${others.length ? html`<div role="alert">${others.map((text) => html`<p class="refusal">${explain(text)}</p>`)}</div>` : nothing}
        <button class="primary" ?disabled=${isSent}>${isSent ? 'Creating…' : 'Create'}</button> ${capacityOverride(me, problem)}
      </div>
    </form>`;
}
