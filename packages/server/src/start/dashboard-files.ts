import { readdir, readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { Dashboard } from '@quorate/gateway';

/** The folder is beside the bundled program. The modules of the checkout use that of the bundled command. */
const folders = ['./dashboard/', '../../../cli/dist/bundle/dashboard/'];

/** Reads the files of the dashboard. @returns undefined if the program does not contain them */
export async function loadDashboard(): Promise<Dashboard | undefined> {
  for (const path of folders) {
    const folder = fileURLToPath(new URL(path, import.meta.url));
    const names = await readdir(folder).catch(() => []);
    if (names.length === 0) continue;
    const files = await Promise.all(names.map(async (name) => [name, await readFile(`${folder}${name}`)] as const));
    return Dashboard.create(new Map(files), (bytes) => promisify(gzip)(bytes));
  }
  return undefined;
}
