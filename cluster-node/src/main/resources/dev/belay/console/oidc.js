// Logs in through an OpenID Connect provider, which returns to this page with its answer in the query.
import { latest } from './background.js';
import { send } from './cluster.js';
import { html } from './lit-html.js';
import { redraw, refusal } from './ui.js';
/** @import { Problem } from './types.js' */

const PAGE_KEY = 'page-before-login';

/** @type {Problem | undefined} */
let failure;

async function begin(/** @type {string} */ name) {
  const { answer, problem } = await send('POST', `oidc-logins/${name}`);
  failure = problem;
  redraw();
  if (problem) return;
  sessionStorage.setItem(PAGE_KEY, location.hash);
  location.assign(answer.url);
}

export const providerButtons = () => html`<p class="actions">${/** @type {string[]} */ (latest('session/oidc')?.providers ?? []).map((name) =>
  html`<button @click=${() => begin(name)}>Continue with ${name}</button>`)}</p>${refusal(failure)}`;

export async function completeOidcLogin() {
  const { code, state, iss, error, error_description: description } = Object.fromEntries(new URLSearchParams(location.search));
  if (!state) return;
  history.replaceState(null, '', `${location.pathname}${sessionStorage.getItem(PAGE_KEY) ?? ''}`);
  failure = (await send('POST', 'session/oidc', { code, state, iss, error, error_description: description?.replace(/\s+/g, ' ') || undefined })).problem;
}

export function forgetOidcFailure() {
  failure = undefined;
}
