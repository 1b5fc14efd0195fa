import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { bboltProgram, commandOf, launch, run, type ServerKind } from '@quorate/harness';
import { type Files, type Fixture, fastFlags } from './fixtures.ts';
import type { Served } from './machine.ts';
import { clientOf, readKeys, rootPassword } from './workload.ts';

/** `bbolt check` names one damaged page at a time. */
const clearedPagesMax = 4;

export const etcdFor = ({ options: { kind } }: Fixture): ServerKind => (kind === 'quorate' ? 'etcd37' : kind);

function writeFiles({ options: { dataDir } }: Fixture, files: Files): void {
  rmSync(dataDir, { recursive: true, force: true });
  for (const [path, bytes] of files) {
    mkdirSync(dirname(join(dataDir, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(dataDir, path), bytes);
  }
}

/** Starts etcd on the files, and reads its keys. @returns the error if it does not serve */
export async function serveWithEtcd(fixture: Fixture, files: Files): Promise<Served | Error> {
  writeFiles(fixture, files);
  try {
    const server = await launch({
      ...fixture.options,
      kind: etcdFor(fixture),
      extraArgs: fastFlags,
      startTimeoutMs: 5000,
    });
    try {
      const hasAuth = await server.get('key').then(
        () => false,
        (error: Error) => /user name is empty/.test(error.message) || Promise.reject(error),
      );
      return { hasAuth, keys: await readKeys(await clientOf(server, hasAuth ? rootPassword : undefined)) };
    } finally {
      await server.kill();
    }
  } catch (error) {
    return error as Error;
  }
}

/**
 * Does what etcd's manual and issues advise for a database that etcd does not open: it goes back one commit, or else
 * clears the pages that `bbolt check` names.
 */
export async function serveAfterSurgery(fixture: Fixture, files: Files): Promise<Served | Error> {
  const name = 'member/snap/db';
  const path = join(fixture.options.dataDir, name);
  const bbolt = (...args: string[]) => run(commandOf(bboltProgram()), args, { timeoutMs: 5000 });
  const operate = async (...args: string[]) => {
    const { exit } = await bbolt('surgery', ...args, path, '--output', `${path}.new`);
    if (exit === 0 && existsSync(`${path}.new`)) renameSync(`${path}.new`, path);
    return exit === 0;
  };
  const serve = () => serveWithEtcd(fixture, new Map([...files, [name, readFileSync(path)]]));
  let served: Served | Error = new Error('bbolt cannot repair the database');
  if (!files.has(name)) return served;
  writeFiles(fixture, files);
  if (await operate('revert-meta-page')) served = await serve();
  if (!(served instanceof Error)) return served;
  writeFiles(fixture, files);
  let cleared = 0;
  for (; cleared < clearedPagesMax; cleared++) {
    const { stdout, stderr } = await bbolt('check', path);
    const id = /(?:page(?: expected to be)?|pgid)[ :(]+(\d+)/i.exec(stdout + stderr)?.[1];
    if (id === undefined || !(await operate('clear-page', '--pageId', id))) break;
  }
  return cleared > 0 && (await operate('freelist', 'abandon')) ? serve() : served;
}
