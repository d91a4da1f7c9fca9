// Labels and units. Status sentences come from the API, so that the console and the CLI always agree.

/** @type {(n: number, one: string) => string} */
export const plural = (n, one) => `${n} ${one}${n === 1 ? '' : 's'}`;

/** @type {(ms: number) => string} */
export const seconds = (ms) => (ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`);

/** @type {(mib: number) => string} */
export const gib = (mib) => (mib < 1024 ? `${mib} MiB` : `${(mib / 1024).toFixed(mib % 1024 ? 1 : 0)} GiB`);

/** @type {(amount: number) => string} */
export const bytes = (amount) => {
  const unit = Math.min(4, Math.floor(Math.log2(Math.max(1, amount)) / 10));
  return `${Number((amount / 1024 ** unit).toFixed(1))} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][unit]}`;
};

/** With the day, unless that is today. */
export const time = (/** @type {string} */ iso) => {
  const at = new Date(iso);
  return at.toDateString() === new Date().toDateString() ? at.toLocaleTimeString() : at.toLocaleString();
};

/** A sign and a word carry what is so; the tone only repeats them in colour. */
export const conditions = {
  OFF: { sign: '–', word: 'stopped', tone: 'quiet' },
  DOWN: { sign: '✕', word: 'down', tone: 'bad' },
  PERHAPS_DOWN: { sign: '?', word: 'possibly down', tone: 'bad' },
  STARTING: { sign: '◔', word: 'starting', tone: 'plain' },
  REBOOTING: { sign: '↻', word: 'rebooting', tone: 'warn' },
  STOPPING: { sign: '◔', word: 'shutting down', tone: 'warn' },
  UNPROTECTED: { sign: '!', word: 'not protected', tone: 'warn' },
  SYNCING: { sign: '◔', word: 'syncing', tone: 'warn' },
  PROTECTED: { sign: '✓', word: 'protected', tone: 'good' },
};

export const levels = {
  RESTART: 'restarts on another server after a failure',
  COMPONENT: 'keeps running if a disk or uplink fails',
  SYSTEM: 'keeps running if a server fails (lockstep; new connections are slower)',
};

const there = ['up', 'quarantined', 'maintenance'];

/** Whether nobody can use the node now. */
export const isLost = (/** @type {{state: string}} */ node) => !there.includes(node.state);
