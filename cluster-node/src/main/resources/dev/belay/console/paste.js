// Types text on a guest's keyboard. A clipboard would need software in the guest, which installers and logins lack.
import { button } from './orders.js';

/** @typedef {{sendKey: (keysym: number, code: ?string, down?: boolean) => void}} Viewer */

const LONGEST = 2000;
/** A keyboard controller drops keys that arrive faster than the guest reads them. */
const KEY_MS = 50;
const SHIFT = 0xffe1;
/** @type {Record<string, number>} */
const KEYSYMS = { '\n': 0xff0d, '\t': 0xff09 };

/** @param {() => Viewer | undefined} connected */
export const paste = (connected) => button('Paste', {
  title: 'Paste text', text: 'The text is typed key by key. The guest must use the US keyboard layout.',
  inputs: [{ label: 'Text', name: 'text', type: 'lines', isRequired: true }],
  run: async ({ text }) => {
    if (text.length > LONGEST || /[^ -~\n\t]/.test(text)) {
      return { problem: { detail: `Only up to ${LONGEST} ASCII characters can be pasted.`, hint: 'Nothing was typed.' } };
    }
    const viewer = connected();
    for (const character of text) {
      if (!viewer || connected() !== viewer || !document.querySelector('dialog')?.open) {
        return { problem: { detail: 'The screen was disconnected.', hint: 'Check what the guest has received.' } };
      }
      const isShifted = /[A-Z~!@#$%^&*()_+{}|:"<>?]/.test(character);
      if (isShifted) viewer.sendKey(SHIFT, null, true);
      viewer.sendKey(KEYSYMS[character] ?? character.charCodeAt(0), null);
      if (isShifted) viewer.sendKey(SHIFT, null, false);
      await new Promise((done) => setTimeout(done, KEY_MS));
    }
    return {};
  },
});
