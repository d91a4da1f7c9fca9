// State goes in, a view comes out: one function draws the whole page, and lit-html changes only what differs.
import * as activity from './activity.js';
import * as admin from './admin.js';
import { forget } from './background.js';
import * as files from './backup-files.js';
import * as backups from './backups-page.js';
import { close, cluster, follow, look, open } from './cluster.js';
import { explain, useRemedies } from './explain.js';
import { headline } from './headline.js';
import * as importing from './import.js';
import { html, nothing, render } from './lit-html.js';
import { completeMove, fragmentWithLogin, prepareMove } from './login-move.js';
import * as newVm from './new-vm.js';
import * as nodes from './nodes.js';
import { completeOidcLogin, forgetOidcFailure, providerButtons } from './oidc.js';
import { dialog } from './orders.js';
import * as overview from './overview.js';
import { remedyFor } from './remedies.js';
import * as screen from './screen.js';
import * as server from './server.js';
import { sidebar } from './sidebar.js';
import * as sites from './sites.js';
import * as storage from './storage.js';
import * as terminal from './terminal.js';
import { setUpButton } from './totp.js';
import { nodeLinks } from './ui.js';
import * as vms from './vm-table.js';
import * as vm from './vm.js';
import * as whatIf from './what-if.js';
import { time } from './words.js';

useRemedies(remedyFor);

const pages = { '': overview, activity, admin, backups, files, import: importing, new: newVm, nodes, storage, vm, vms, screen, server, sites, terminal, 'what-if': whatIf };

/** What the address asks for: a page, the name of a VM or node, and a tab. */
function asked() {
  const [, page = '', name = '', tab = ''] = location.hash.split('/');
  try {
    return { page: Object.hasOwn(pages, page) ? page : '', name: decodeURIComponent(name), tab };
  } catch {
    return { page: '', name: '', tab: '' };
  }
}

function needs() {
  const { page, name } = asked();
  return { overview: 'overview', me: 'session', ...pages[page].needs(name) };
}

/** The address of the page that was drawn last. */
let drawn = location.hash;

function draw() {
  const { page, name, tab } = asked();
  const { answers } = cluster;
  prepareMove(answers?.me);
  const isThere = answers && Object.entries(needs()).every(([what, path]) => cluster.paths[what] === path);
  // The page before this one stays, dimmed, until there is something to show.
  const isLoading = Boolean(!isThere && answers && cluster.isHeard && !cluster.problem);
  document.body.classList.toggle('loading', isLoading);
  if (isLoading) return;
  const isStale = !cluster.isHeard || answers?.overview.status.health === 'UNKNOWN';
  document.title = name ? `${name} – Belay` : 'Belay';
  const connection = isStale ? html`<b>✕ ${cluster.isHeard ? 'no quorum' : 'disconnected'}</b>` : html`<i></i> ${answers?.overview.node ?? ''}`;
  render(
    html`${sidebar(answers, { page, connection, logout })}
      <main class=${isStale && !cluster.problem ? 'stale' : ''}>
        ${old(answers?.overview)}
        ${cluster.problem ? refused(cluster.problem) : isThere ? pages[page].view({ ...answers, name, tab }) : html`<p class="soft">${answers ? 'No data is available for this page.' : 'Loading…'}</p>`}
      </main>
      ${dialog(answers?.me)}`,
    document.body,
  );
  if (isThere && drawn !== location.hash) {
    drawn = location.hash;
    scrollTo(0, 0);
    document.querySelector('h1')?.focus(); // so that a screen reader tells the new page
  }
}

/** Says that what follows is old, and leads to nodes that may know more. */
function old(known) {
  const isCutOff = known?.status.health === 'UNKNOWN';
  if (cluster.isHeard && !isCutOff) return nothing;
  return html`<div class="old" role="alert">
    ${cluster.isHeard ? nothing : html`<b>This node is not responding.</b>`}
    ${known ? html`The data below is from ${time(new Date(cluster.at).toISOString())} or earlier.` : nothing}
    ${known ? html`Try another node: ${nodeLinks(known.nodes.filter((node) => node.name !== known.node), fragmentWithLogin())}.` : nothing}
  </div>`;
}

function refused({ status, type, detail, hint, accounts, refusal }) {
  if (type?.endsWith(':totp-required')) {
    return html`${headline('quiet', '?', 'Two-factor login is required', 'Set it up to continue.')}
      <p class="actions">${setUpButton()} <button @click=${logout}>Log out</button></p>`;
  }
  if (status !== 401) {
    return html`${headline('bad', '✕', 'Request failed', explain(detail))}<p>${explain(hint)}</p>`;
  }
  const wrong = refusal ? html`<p class="refusal" role="alert">${refusal.detail} ${explain(refusal.hint.replace(/(:| An admin can look up user names:) belay .*/, '.').replace('..', '.'))}</p>` : nothing;
  return accounts
    ? html`${headline('quiet', '?', isFirstTime ? 'Set your password' : 'Log in', isFirstTime ? 'Enter your invitation code and choose a password.' : 'Enter your username and password. For a company account, add the directory, as in dora@example.org.')}
      <form class="token" @submit=${login}>
        ${isFirstTime
          ? html`<label>Invitation code <input name="invitation" autocomplete="off" required></label>`
          : html`<label>Username <input name="name" autocomplete="username" required></label>`}
        <label>Password <input name="password" type="password" minlength=${isFirstTime ? 8 : 1} autocomplete=${isFirstTime ? 'new-password' : 'current-password'} required></label>
        ${refusal?.type?.endsWith(':code-required') ? html`<label>Code <input name="code" autocomplete="one-time-code" required></label>` : nothing}
        <button>Log in</button>
      </form>
      <p><label><input type="checkbox" @change=${reveal}> Show password</label></p>
      ${wrong}
      <p><button @click=${otherForm}>${isFirstTime ? 'Back to login' : 'Use an invitation code'}</button></p>
      ${isFirstTime ? nothing : providerButtons()}`
    : html`${headline('quiet', '?', 'Log in', 'Enter the shared token of this cluster.')}
      <form class="token" @submit=${login}>
        <label>Token <input name="token" type="password" autocomplete="current-password" required></label>
        <button>Log in</button>
      </form>
      ${wrong}
      <p class="soft">The token is in the file that belay.http.token-file or BELAY_TOKEN_FILE names on this node.</p>`;
}

/** Whether the form is for somebody who has no password yet. */
let isFirstTime = false;

function reveal({ target }) {
  document.querySelector('[name=password]').type = target.checked ? 'text' : 'password';
}

function otherForm() {
  isFirstTime = !isFirstTime;
  delete cluster.problem.refusal; // It was about the other form.
  draw();
}

async function login(event) {
  event.preventDefault();
  forgetOidcFailure();
  forget(); // It was fetched with another user's permissions.
  const typed = Object.fromEntries(new FormData(event.target));
  await open(Object.fromEntries(Object.entries(typed).map(([name, text]) => [name, name === 'password' ? text : text.trim()])));
  document.querySelector('form.token [name=code]')?.focus();
}

function logout() {
  isFirstTime = false;
  close();
}

addEventListener('redraw', draw);
addEventListener('hashchange', () => {
  document.querySelector('dialog')?.close();
  forget();
  draw();
  look();
});
await completeOidcLogin();
await completeMove();
draw();
follow(needs, draw);
