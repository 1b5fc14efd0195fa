// Writes the pieces of a generated page.
import { fillLines } from '../pages.mjs';

/** Every generated page begins with this line. */
export const notice = '<!-- `npm run docs` generates this page from the source. Do not edit it. -->';

/**
 * Wraps a paragraph. No line begins with a word that Markdown would read as a list, a heading or a quote.
 * @param {string} text
 * @param {string} indent precedes all lines but the first
 */
export const wrap = (text, indent = '') => fillLines(text.trim().replace(/\s+/g, ' '), '', indent).join('\n');

/** Escapes what Markdown would read as HTML or emphasis, outside code spans. @param {string} text */
export const plain = (text) => text.replace(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`));

/** Returns a code span, or nothing for an empty text. @param {string} text */
export const code = (text) => (text === '' ? '' : `\`${text}\``);

/** @param {readonly string[]} texts */
export const codeList = (texts) => texts.map(code).join(', ');

/** Adds a capital letter and a full stop. @param {string} text */
export const sentence = (text) =>
  text.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase()).replace(/\.?$/, '.');

/** @param {readonly string[]} header @param {readonly (readonly string[])[]} rows */
export function table(header, rows) {
  const line = (/** @type {readonly string[]} */ cells) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replace(/\s*\n\s*/g, ' ')).join(' | ')} |`;
  return [header, header.map(() => '---'), ...rows].map(line).join('\n');
}

/** Joins blocks to a page, and omits the empty ones. @param {string} title @param {readonly string[]} blocks */
export const page = (title, blocks) => `${[notice, `# ${title}`, ...blocks].filter(Boolean).join('\n\n')}\n`;

/**
 * Compares by code units, because the order of a locale differs between machines.
 * @param {string} a
 * @param {string} b
 */
export const compare = (a, b) => Number(a > b) - Number(a < b);

/** Returns the anchor of a heading, as GitHub names it. @param {string} heading its text without markup */
export const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
