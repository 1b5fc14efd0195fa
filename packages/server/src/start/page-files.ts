import { readdir, readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { StaticFiles } from '@quorate/gateway';
import { pathBeside } from './path-beside.ts';

/** The files of a web page by their names. */
export type PageFiles = ReadonlyMap<string, Uint8Array>;

/** The folder of a page is beside the bundled program. The modules of the checkout use that of the bundled command. */
const parents = ['./', '../../../../.build/bundle/'];

/** Reads the files of a web page. @returns undefined if the program does not contain them */
export async function readPageFiles(page: string): Promise<PageFiles | undefined> {
  for (const parent of parents) {
    const folder = pathBeside(import.meta.url, `${parent}${page}/`);
    const names = await readdir(folder).catch(() => []);
    if (names.length > 0)
      return new Map(await Promise.all(names.map(async (name) => [name, await readFile(`${folder}${name}`)] as const)));
  }
  return undefined;
}

/** Prepares the files for responses below the path `root`. */
export const staticFilesOf = (root: string, files: PageFiles): Promise<StaticFiles> =>
  StaticFiles.create(root, files, (bytes) => promisify(gzip)(bytes));
