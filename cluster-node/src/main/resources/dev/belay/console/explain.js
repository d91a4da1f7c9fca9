// Rewrites the API's messages, which are worded for the command line, so that they read well in a browser.
import { html } from './lit-html.js';
import { time } from './words.js';

/** @type {(command: string) => unknown} */
let controlFor = () => null;

/** A remedy's dialog explains its own errors, so this file cannot import the remedies. */
export function useRemedies(/** @type {typeof controlFor} */ lookup) {
  controlFor = lookup;
}

/** The words after a command that show that its sentence goes on. */
const PROSE = /^(and|or|on|to|if|is|in|for|then|first|instead|lists|looks|shows|can|now|again|once|with|when|that|the|reloads)$/;
const TIMESTAMP = /\b\d{4}-\d\d-\d\dT[\d:.]+Z\b/g;
const COMMAND = /(\b[Rr]un:? )?'?\bbelay ((?:[\w<>=/-]|\.(?=\w)| (?=[\w<>/-]))+)'?/;

/** @type {[RegExp, string][]} */
const WITHOUT_ROUTES = [
  [/,? or (the 'explanation' field of )?(GET|PUT|POST) \/api\/v1\S*[^\s.]/g, ''],
  [/ \(command line: [^)]*\)| \(see vm revert --undo\)|: --with-old-disks=\w+/g, ''],
  [/ with --allow-local| \(ip link add [^)]*\)|, or force the deletion with --force|, or set belay\.http\.token-file/g, ''],
  [/ with --(force|name)\b/g, ''],
];

/** A sentence that is only of use in a terminal or a script. */
const isForScripts = (/** @type {string} */ sentence) => /\b(GET|PUT|POST) (\/|…)|\?\w+=|> <file>/.test(sentence) || (/ --[a-z]/.test(sentence) && !sentence.includes('belay '));

/** Returns a message of the API as it should read in a browser. It stays text. */
export function explain(/** @type {?string | undefined} */ message) {
  const text = WITHOUT_ROUTES.reduce((rest, [pattern, replacement]) => rest.replace(pattern, replacement), message ?? '').replace(TIMESTAMP, time);
  const sentences = text.split(/(?<=\.) (?=[A-Z-])/);
  return withButtons(sentences.filter((sentence, i) => !isForScripts(sentence) || (i === 0 && !/^(For|List|Specify) /.test(sentence))).join(' '));
}

/** @returns {unknown[]} */
function withButtons(/** @type {string} */ text) {
  const match = text.match(COMMAND);
  if (!match) return [text];
  const [whole, verb = '', line] = match;
  const start = match.index ?? 0;
  const words = line.split(' ');
  const end = words.findIndex((word) => PROSE.test(word));
  const command = (end < 0 ? words : words.slice(0, end)).join(' ');
  const rest = `${line.slice(command.length)}${text.slice(start + whole.length)}`;
  const control = controlFor(command);
  const remedy = control ? [verb.replace(/^Run/, 'Use').replace(/^run/, 'use'), control] : [verb, html`<code>belay ${command}</code>`];
  return [text.slice(0, start), ...remedy, ...withButtons(rest)];
}
