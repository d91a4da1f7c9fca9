// Carries a login to another node when this one fails. Each node has its own cookie, so the link holds a ticket.
import { get } from './cluster.js';
/** @import { Session } from './types.js' */

let known = { login: '', ticket: '' };

/** Fetches the ticket while this node still responds. */
export function prepareMove(/** @type {Session | undefined} */ me) {
  const login = me?.end ? `${me.name} ${me.end}` : '';
  if (login === known.login) return;
  const own = { login, ticket: '' };
  known = own;
  if (login) get('session/ticket').then((answer) => { own.ticket = answer?.ticket ?? ''; }, () => { own.login = ''; });
}

/** The fragment that opens the current page with the current login. A browser does not send it to any server. */
export const fragmentWithLogin = () => (known.ticket ? `#login=${known.ticket}${location.hash.slice(1)}` : location.hash);

/** Uses the ticket in the address, unless the browser is logged in here already. */
export async function completeMove() {
  const [, ticket, page] = location.hash.match(/^#login=(\w+)(.*)$/) ?? [];
  if (!ticket) return;
  history.replaceState(null, '', `#${page}`);
  const isLoggedIn = await get('session').then(() => true, () => false);
  if (!isLoggedIn) await fetch('api/v1/session/move', { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ ticket }) }).catch(() => null);
}
