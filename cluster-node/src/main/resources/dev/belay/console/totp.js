// Two-factor login: setting it up, turning it off, and requiring it.
import { send } from './cluster.js';
import { html } from './lit-html.js';
import { ask, button } from './orders.js';
/** @import { Input } from './orders.js' */
/** @import { Session } from './types.js' */

const QR_BORDER = 4;

/** @type {Input[]} */
const PROOF = [
  { label: 'Code from the app', name: 'code', isRequired: true },
  { label: 'Your password', name: 'password', type: 'password', isRequired: true },
];

function qrCode(/** @type {string[]} */ rows) {
  const path = rows.flatMap((row, y) => [...row].map((module, x) => (module === '1' ? `M${x + QR_BORDER} ${y + QR_BORDER}h1v1h-1z` : ''))).join('');
  const size = rows.length + 2 * QR_BORDER;
  return html`<svg class="qr" role="img" aria-label="QR code of the key" viewBox="0 0 ${size} ${size}" shape-rendering="crispEdges"><path d=${path}></path></svg>`;
}

async function setUp() {
  const title = 'Set up two-factor login';
  const { answer, problem } = await send('POST', 'session/totp/key');
  ask(problem ? { title, text: problem.detail, label: 'Close', run: () => Promise.resolve({}) } : {
    title, label: 'Turn on', text: 'Scan this with an authenticator app, or enter the key. Your other sessions are logged out.',
    content: html`${qrCode(answer.qr)}<pre class="copy">${answer.key}</pre>`,
    method: 'PUT', path: 'session/totp', inputs: PROOF, body: (values) => ({ ...values, key: answer.key }),
    result: (/** @type {{recoveryCodes: string[]}} */ { recoveryCodes }) => html`
      <p>Two-factor login is on. Keep these recovery codes safe. Each replaces the app once, and they are not shown again.</p>
      <pre class="copy">${recoveryCodes.join('\n')}</pre>`,
  });
}

export const setUpButton = () => html`<button type="button" @click=${setUp}>Set up two-factor login…</button>`;

export const ownSwitch = (/** @type {Session} */ { totp }) => (totp ? button('Turn two-factor login off', {
  title: 'Turn two-factor login off?', text: 'To use another phone, turn it off and set it up again. A recovery code also works here.',
  path: 'session/totp/disable', inputs: PROOF, body: (values) => values, isDangerous: true,
}) : setUpButton());

export const requirementSwitch = (/** @type {Session} */ { totpRequired }) => (totpRequired
  ? button('Stop requiring two-factor login', { title: 'Make two-factor login optional?', text: 'Users who have it keep it.', method: 'DELETE', path: 'totp-requirement' })
  : button('Require two-factor login', {
    title: 'Require two-factor login?', text: 'Local users without it can do nothing until they set it up. API tokens are not affected.', method: 'PUT', path: 'totp-requirement',
  }));
