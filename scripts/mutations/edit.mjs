/**
 * Replaces text in a built module. `file` is the end of the module's path, and `from` must occur there exactly once.
 * @typedef {{ file: string, from: string, to: string }} Edit
 */

/** @returns {Edit} */
export const edit = (file, from, to) => ({ file, from, to });

/**
 * Returns the text with the edit, or undefined if the replaced text does not occur exactly once.
 * @param {string} text
 * @param {Edit} edit
 */
export function applyEdit(text, { from, to }) {
  const parts = text.split(from);
  return parts.length === 2 ? parts.join(to) : undefined;
}
