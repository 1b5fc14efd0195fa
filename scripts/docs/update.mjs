// Compares a folder with the pages that it should have, and rewrites it.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesIn } from './sources.mjs';

/**
 * Returns the pages that are missing, different or no longer generated.
 * @param {string} folder
 * @param {ReadonlyMap<string, string>} pages the texts by their paths in the folder
 */
export function stalePages(folder, pages) {
  const present = existsSync(folder) ? filesIn(folder).filter((path) => path.endsWith('.md')) : [];
  // git may check the files out with the line ends of Windows.
  const textOf = (/** @type {string} */ path) =>
    present.includes(path) ? readFileSync(join(folder, path), 'utf8').replaceAll('\r\n', '\n') : undefined;
  return [...new Set([...pages.keys(), ...present])].filter((path) => textOf(path) !== pages.get(path));
}

/** @param {string} folder @param {ReadonlyMap<string, string>} pages */
export function writePages(folder, pages) {
  for (const path of stalePages(folder, pages)) {
    const text = pages.get(path);
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    if (text === undefined) rmSync(join(folder, path));
    else writeFileSync(join(folder, path), text);
  }
}
