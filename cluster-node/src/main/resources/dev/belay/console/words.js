// Short forms. Whole sentences about the cluster come from the API, so that the page tells no story of its own.

/** @type {(n: number, one: string) => string} */
export const plural = (n, one) => `${n} ${one}${n === 1 ? '' : 's'}`;

/** @type {(ms: number) => string} */
export const seconds = (ms) => (ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`);

/** @type {(mib: number) => string} */
export const gib = (mib) => (mib < 1024 ? `${mib} MiB` : `${(mib / 1024).toFixed(mib % 1024 ? 1 : 0)} GiB`);

/** With the day, unless that is today. */
export const time = (/** @type {string} */ iso) => {
  const at = new Date(iso);
  return at.toDateString() === new Date().toDateString() ? at.toLocaleTimeString() : at.toLocaleString();
};

/** A sign and a word carry what is so; the tone only repeats them in colour. */
export const conditions = {
  OFF: { sign: '–', word: 'off', tone: 'quiet' },
  DOWN: { sign: '✕', word: 'down', tone: 'bad' },
  PERHAPS_DOWN: { sign: '?', word: 'perhaps down', tone: 'bad' },
  STARTING: { sign: '✕', word: 'starting', tone: 'bad' },
  REBOOTING: { sign: '↻', word: 'rebooting', tone: 'warn' },
  STOPPING: { sign: '◔', word: 'shutting down', tone: 'warn' },
  UNPROTECTED: { sign: '!', word: 'not protected', tone: 'warn' },
  SYNCING: { sign: '◔', word: 'getting a copy', tone: 'warn' },
  PROTECTED: { sign: '✓', word: 'protected', tone: 'good' },
};

export const levels = {
  RESTART: 'when its server dies, it boots on another one',
  COMPONENT: 'likewise, and it goes on when a disk or an uplink dies',
  SYSTEM: 'it runs on two servers at once, and goes on when one dies',
};

const there = ['up', 'quarantined', 'maintenance'];

/** Whether nobody can use the node now. */
export const isLost = (/** @type {{state: string}} */ node) => !there.includes(node.state);
