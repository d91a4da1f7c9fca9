// What the page knows of the cluster. It asks when the node says that something has changed, and never works out by
// itself what an answer would be.

/** The node says something every two seconds, even if nothing happens. */
const SILENCE_MS = 5000;

export const cluster = {
  /** The answers to what the shown page asks for, by name; null: none yet. */
  answers: null,
  /** What they are answers to. */
  paths: {},
  /** When they came. */
  at: 0,
  /** Whether the node was heard a moment ago. */
  isHeard: true,
  /** Why it does not answer, as its API says. */
  problem: null,
};

let needs = () => ({});
let changed = () => {};
let stream = null;
let heardAt = Date.now();
let told = '';
let isAsking = false;
let askAgain = false;

/**
 * @param wanted tells the paths below api/v1 that the shown page needs, by name
 * @param draw is called whenever something here is new
 */
export function follow(wanted, draw) {
  needs = wanted;
  changed = draw;
  listen();
  setInterval(watch, 1000);
  look();
}

function listen() {
  stream?.close();
  stream = new EventSource('api/v1/changes');
  // A node that has started anew counts its changes from the beginning.
  stream.onopen = () => { told = ''; };
  stream.onmessage = ({ data }) => {
    const wasCut = !cluster.isHeard;
    heardAt = Date.now();
    cluster.isHeard = true;
    if (data !== told || wasCut) {
      told = data;
      look();
    }
  };
}

/** A stream that was refused, or whose wire was cut, does not always come back by itself. */
function watch() {
  if (Date.now() - heardAt < SILENCE_MS || cluster.problem?.status === 401) return;
  cluster.isHeard = false;
  heardAt = Date.now() - SILENCE_MS / 2; // the next try in a moment
  listen();
  changed();
}

/** Asks for everything that the page shows. Of many wishes at once the last one counts. */
export async function look() {
  askAgain = true;
  if (isAsking) return;
  isAsking = true;
  while (askAgain) {
    askAgain = false;
    const began = Date.now();
    await ask();
    changed();
    // Whoever watches a busy cluster must not keep it busy.
    await new Promise((done) => setTimeout(done, 4 * (Date.now() - began)));
  }
  isAsking = false;
}

async function ask() {
  const paths = needs();
  const wanted = Object.entries(paths);
  try {
    const found = await Promise.all(wanted.map(([, path]) => get(path)));
    cluster.answers = Object.fromEntries(wanted.map(([name], i) => [name, found[i]]));
    cluster.paths = paths;
    cluster.at = Date.now();
    cluster.problem = null;
  } catch (problem) {
    // Without a status nobody answered: the silence of the stream tells that.
    cluster.problem = problem.status ? problem : null;
    // The next word of the stream asks again, also if nothing changes any more.
    told = '';
  }
}

/** What does not exist is null; any other refusal is thrown as the API says it. */
export async function get(path) {
  const response = await fetch(`api/v1/${path}`, { signal: AbortSignal.timeout(10_000) });
  if (response.status === 404) return null;
  if (!response.ok) throw await problemOf(response);
  return response.headers.get('Content-Type')?.includes('json') ? response.json() : response.text();
}

async function problemOf(response) {
  const text = await response.text();
  try {
    return { ...JSON.parse(text), status: response.status };
  } catch {
    return { status: response.status, detail: text.slice(0, 500), hint: '' };
  }
}

const UNANSWERED = {
  detail: 'The node did not answer.', hint: 'It may have been done all the same: look before you try again.',
};

/** Gives an order; tells why it was refused, or null. A body, if there is one, is sent as JSON. */
export async function send(method, path, body) {
  const content = body && { headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
  try {
    const response = await fetch(`api/v1/${path}`, { method, ...content, signal: AbortSignal.timeout(40_000) });
    if (!response.ok) return await problemOf(response);
  } catch {
    return UNANSWERED;
  }
  look();
  return null;
}

/** Has VMs made as a text in YAML describes them; tells of the `vms`, or the `problem`. */
export async function create(text) {
  try {
    const response = await fetch('api/v1/vms', {
      method: 'POST', headers: { 'Content-Type': 'application/yaml' }, body: text, signal: AbortSignal.timeout(40_000),
    });
    if (!response.ok) return { problem: await problemOf(response) };
    look();
    return { vms: [await response.json()].flat() };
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
    listen();
    look();
  }
  changed();
}

/** Ends the login, and shows the form for the next one. */
export async function close() {
  await fetch('api/v1/session', { method: 'DELETE' });
  stream?.close();
  cluster.answers = null;
  look();
}
