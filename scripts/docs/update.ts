// Compares a folder with the pages that it should have, and rewrites it.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesIn } from './sources.ts';

/**
 * Returns the pages that are missing, different or no longer generated.
 * @param pages the texts by their paths in the folder
 */
export function stalePages(folder: string, pages: ReadonlyMap<string, string>) {
  const present = existsSync(folder) ? filesIn(folder).filter((path) => path.endsWith('.md')) : [];
  // git may check the files out with the line ends of Windows.
  const textOf = (path: string) =>
    present.includes(path) ? readFileSync(join(folder, path), 'utf8').replaceAll('\r\n', '\n') : undefined;
  return [...new Set([...pages.keys(), ...present])].filter((path) => textOf(path) !== pages.get(path));
}

export function writePages(folder: string, pages: ReadonlyMap<string, string>) {
  for (const path of stalePages(folder, pages)) {
    const text = pages.get(path);
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    if (text === undefined) rmSync(join(folder, path));
    else writeFileSync(join(folder, path), text);
  }
}
