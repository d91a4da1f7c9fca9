// What the page knows of the cluster. It polls, and never works out by itself what an answer would be. An event stream
// for each tab would use up the six connections that a browser opens to a node.

const POLL_MS = 1000;
const MAX_PAUSE_MS = 10_000;
/** What the page shows counts as stale when the next answer is this late. */
const LATE_MS = 4000;

export const cluster = {
  /** The answers to what the shown page asks for, by name; null: none yet. @type {?Record<string, any>} */
  answers: null,
  /** What they are answers to. */
  paths: {},
  /** When they came. */
  at: 0,
  /** Whether the answers are current. */
  isHeard: true,
  /** Why it does not answer, as its API says. */
  problem: null,
};

let needs = () => ({});
let changed = () => {};
let timer = 0;
/** When the next answer was due. */
let dueAt = Date.now();
let request = new AbortController();

/**
 * @param wanted tells the paths below api/v1 that the shown page needs, by name
 * @param draw is called whenever something here is new
 */
export function follow(wanted, draw) {
  needs = wanted;
  changed = draw;
  setInterval(watch, 500);
  document.addEventListener('visibilitychange', () => {
    watch();
    if (!document.hidden) look();
  });
  look();
}

function watch() {
  if (!cluster.isHeard || Date.now() - dueAt < LATE_MS || cluster.problem?.status === 401) return;
  cluster.isHeard = false;
  changed();
}

/** Asks now for everything that the page shows. It replaces a request in progress, so a click never waits for one. */
export async function look() {
  clearTimeout(timer);
  request.abort();
  request = new AbortController();
  const { signal } = request;
  const began = Date.now();
  const result = await ask(signal);
  if (signal.aborted) return;
  Object.assign(cluster, result);
  // Whoever watches a busy cluster must not keep it busy.
  const usual = Math.max(POLL_MS, cluster.isHeard ? 2 * (Date.now() - began) : 0);
  const pause = document.hidden ? MAX_PAUSE_MS : Math.min(usual, MAX_PAUSE_MS);
  dueAt = Date.now() + pause;
  if (cluster.problem?.status !== 401) timer = setTimeout(look, pause);
  changed();
}

/** Returns what changes in `cluster`. */
async function ask(/** @type {AbortSignal} */ signal) {
  const paths = needs();
  try {
    const found = await Promise.all(Object.entries(paths).map(async ([name, path]) => [name, await get(path, signal)]));
    return { answers: Object.fromEntries(found), paths, at: Date.now(), problem: null, isHeard: true };
  } catch (problem) {
    // Without a status nobody answered.
    return problem.status ? { problem, isHeard: true } : { problem: null, isHeard: false };
  }
}

/** What does not exist is null; any other refusal is thrown as the API says it. */
export async function get(path, signal = new AbortController().signal) {
  const response = await fetch(`api/v1/${path}`, { signal: AbortSignal.any([signal, AbortSignal.timeout(15_000)]) });
  if (response.status === 404) return null;
  if (!response.ok) throw await problemOf(response);
  return response.headers.get('Content-Type')?.includes('json') ? response.json() : response.text();
}

export async function problemOf(response) {
  const text = await response.text();
  try {
    return { ...JSON.parse(text), status: response.status };
  } catch {
    return { status: response.status, detail: text.slice(0, 500), hint: '' };
  }
}

const UNANSWERED = {
  detail: 'The node did not respond.', hint: 'The request may still have succeeded. Check before you retry.',
};

/**
 * Sends a request that changes something. Long work continues as a task.
 *
 * @param {string} method
 * @param {string} path
 * @param {object | string} [body] an object is sent as JSON, and a text as YAML
 * @param {Record<string, string>} [extraHeaders]
 * @returns {Promise<import('./orders.js').Outcome>}
 */
export async function send(method, path, body, extraHeaders = {}) {
  const isText = typeof body === 'string';
  const headers = { Prefer: 'respond-async', ...extraHeaders, ...(body !== undefined && { 'Content-Type': isText ? 'application/yaml' : 'application/json' }) };
  try {
    const response = await fetch(`api/v1/${path}`, { method, headers, body: isText ? body : JSON.stringify(body), signal: AbortSignal.timeout(40_000) });
    if (!response.ok) return { problem: await problemOf(response) };
    look();
    return { answer: await response.json() };
  } catch {
    return { problem: UNANSWERED };
  }
}

/**
 * Logs in once; from then on the browser has a cookie that no script can read.
 *
 * @param wish has a token, or else what somebody with an account types: a name or an invitation, and a password
 */
export async function open({ token, ...account }) {
  const response = await fetch('api/v1/session', token
    ? { method: 'POST', headers: { Authorization: `Bearer ${token}` } }
    : { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(account) });
  // What is wrong with a login is told beside its form, which stays.
  const isAsked = cluster.problem;
  cluster.problem = response.ok ? null : { ...isAsked, refusal: await problemOf(response) };
  if (response.ok) {
    dueAt = Date.now();
    look();
  }
  changed();
}

/** Ends the login, and shows the form for the next one. */
export async function close() {
  await fetch('api/v1/session', { method: 'DELETE' });
  cluster.answers = null;
  look();
}
