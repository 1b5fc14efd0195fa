import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  bboltProgram,
  commandOf,
  type RunningServer,
  run,
  type ServerKind,
  spawnServer,
  waitUntil,
} from '@quorate/harness';
import { type Files, type Fixture, fastFlags, placeOf, walFlags } from './fixtures.ts';
import type { Served } from './machine.ts';
import { clientOf, readKeys, rootPassword } from './workload.ts';

/** `bbolt check` names one damaged page at a time. */
const clearedPagesMax = 4;

/** etcd exits on most damage. A shorter time would count a busy machine against etcd. */
const electionTimeoutMs = 20_000;
/** With a log that ends before its database, etcd becomes the leader, and then never serves. */
const startTimeoutMs = 1500;

export const etcdFor = ({ options: { kind } }: Fixture): ServerKind => (kind === 'quorate' ? 'etcd37' : kind);

function writeFiles(fixture: Fixture, files: Files): void {
  const place = (path: string) => placeOf(fixture, fixture.options.dataDir, path);
  for (const directory of ['member/wal', 'member']) rmSync(place(directory), { recursive: true, force: true });
  for (const [path, bytes] of files) {
    mkdirSync(dirname(place(path)), { recursive: true, mode: 0o700 });
    writeFileSync(place(path), bytes);
  }
}

/** Without files, etcd starts on those of its last run. */
export async function startEtcd(fixture: Fixture, files: Files | undefined): Promise<RunningServer> {
  const { options } = fixture;
  if (files !== undefined) writeFiles(fixture, files);
  const extraArgs = [...fastFlags, ...walFlags(fixture, options.dataDir)];
  const server = spawnServer({ ...options, kind: etcdFor(fixture), extraArgs, startTimeoutMs });
  const { child } = server;
  const isDecided = () => child.exit !== undefined || child.log.includes('became leader');
  // The next call reports the failure, and ends the process.
  await waitUntil('etcd to lead', electionTimeoutMs, isDecided, options.pollMs).catch(() => {});
  await server.waitHealthy();
  return server;
}

/** Starts etcd on the files, and reads its keys. @returns the error if it does not serve */
export async function serveWithEtcd(fixture: Fixture, files: Files | undefined): Promise<Served | Error> {
  try {
    const server = await startEtcd(fixture, files);
    try {
      const hasAuth = await server.get('key').then(
        () => false,
        (error: Error) => /user name is empty/.test(error.message) || Promise.reject(error),
      );
      return { hasAuth, keys: await readKeys(await clientOf(server.clientUrl, hasAuth ? rootPassword : undefined)) };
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
