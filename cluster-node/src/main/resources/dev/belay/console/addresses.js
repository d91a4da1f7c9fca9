// The addresses that guests report through their agents. One guest is asked at a time, so that a long table causes little load.
import { get } from './cluster.js';
/** @import { VmLine } from './types.js' */

const REFRESH_MS = 300_000;
const PAUSE_MS = 100;

/** @type {Map<string, {address: ?string, askedAt: number}>} */
const known = new Map();
/** @type {Set<string>} */
const queue = new Set();

addEventListener('hashchange', () => queue.clear());

let isAsking = false;

async function askAll() {
  isAsking = true;
  for (const name of queue) {
    /** @type {?{addresses: string[]}[]} */
    const nics = await get(`vms/${name}/addresses`).catch(() => null);
    const addresses = (nics ?? []).flatMap((nic) => nic.addresses).filter((address) => !address.startsWith('fe80'));
    known.set(name, { address: addresses[0]?.replace(/\/.*/, '') ?? null, askedAt: Date.now() });
    queue.delete(name);
    await new Promise((done) => { setTimeout(done, PAUSE_MS); });
  }
  isAsking = false;
}

/** Returns the last known address. A new one appears when the page is next drawn. */
export function guestAddress(/** @type {VmLine} */ { name, guestAgent, primary }) {
  if (!guestAgent || !primary) return null;
  if (Date.now() - (known.get(name)?.askedAt ?? 0) > REFRESH_MS && !document.hidden) {
    queue.add(name);
    if (!isAsking) askAll();
  }
  return known.get(name)?.address ?? null;
}
