import assert from 'node:assert/strict';
import { closeSync, openSync, readdirSync, readFileSync, readSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  commandOf,
  type LaunchOptions,
  launch,
  prepareServer,
  run,
  type ServerKind,
  toolProgram,
} from '@quorate/harness';
import type { RandomChoices } from '../support/random-choices.ts';
import { type Call, clientOf, enableAuth, readKeys, rootPassword, Workload } from './workload.ts';

/** The files of a data directory, by the relative paths that they have without `--wal-dir`. */
export type Files = ReadonlyMap<string, Buffer>;

export interface Shape {
  /** The directory comes from a restore, so its log lacks the first writes. */
  readonly isRestored: boolean;
  readonly hasAuth: boolean;
  /** The member has purged the beginning of its log, and its client is Kubernetes. */
  readonly isMature: boolean;
  readonly hasWalDir: boolean;
}

/** A directory that a real server has left when it was killed. */
export interface Fixture extends Shape {
  readonly name: string;
  readonly files: Files;
  /** The files at earlier times. A disk that loses a write shows their blocks. */
  readonly earlier: readonly Files[];
  readonly workload: Workload;
  readonly options: LaunchOptions;
}

export const fastFlags = ['--heartbeat-interval=2', '--election-timeout=10', '--bcrypt-cost=4'];
/** The workload writes less than this to the log. The rest of a segment is zeros. */
export const segmentBytes = 2 * 1024 * 1024;

/** Returns the place of a file of a data directory. */
export const placeOf = ({ hasWalDir }: Shape, root: string, path: string): string =>
  hasWalDir && path.startsWith('member/wal') ? path.replace('member/wal', `${root}-log/wal`) : `${root}/${path}`;

export const walFlags = (shape: Shape, root: string): string[] =>
  shape.hasWalDir ? [`--wal-dir=${placeOf(shape, root, 'member/wal')}`] : [];

function readFiles(shape: Shape, root: string): Files {
  const files = new Map<string, Buffer>();
  for (const directory of ['member', 'member/snap', 'member/wal']) {
    for (const name of readdirSync(placeOf(shape, root, directory))) {
      const path = placeOf(shape, root, `${directory}/${name}`);
      // The reserve for a full disk has no data.
      if (/\.tmp|\.lock|reserve/.test(name) || !statSync(path, { throwIfNoEntry: false })?.isFile()) continue;
      files.set(`${directory}/${name}`, name.endsWith('.wal') ? readStart(path) : readFileSync(path));
    }
  }
  return files;
}

export function usedBytesOf(bytes: Buffer): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

function readStart(path: string): Buffer {
  const [bytes, file] = [Buffer.alloc(segmentBytes), openSync(path, 'r')];
  readSync(file, bytes);
  closeSync(file);
  return bytes.subarray(0, (1 + Math.ceil(usedBytesOf(bytes) / 65_536)) * 65_536);
}

async function restore(from: LaunchOptions): Promise<LaunchOptions> {
  const tool = toolProgram('etcdutl', from.kind === 'quorate' ? 'quorate' : '3.7');
  const [dataDir, peer] = [`${from.dataDir}-restored`, `http://127.0.0.1:${from.peerPort}`];
  const { exit, stderr } = await run(commandOf(tool), [
    ...(tool.found ? tool.args : []),
    ...['snapshot', 'restore', join(from.dataDir, 'member/snap/db'), '--skip-hash-check', `--data-dir=${dataDir}`],
    ...['--name=node1', `--initial-advertise-peer-urls=${peer}`, `--initial-cluster=node1=${peer}`],
    '--bump-revision=0',
  ]);
  assert.equal(exit, 0, stderr);
  return { ...from, dataDir };
}

const matureSnapshotCount = 40;

/**
 * Makes the server begin a new segment, and save a snapshot and a database that need no earlier segment.
 * @returns the paths of the earlier segments, which the server would purge in time
 */
async function leaveFirstSegment(call: Call, workload: Workload, directory: string): Promise<string[]> {
  const segments = () => readdirSync(directory).filter((name) => name.endsWith('.wal'));
  // A transaction that fails fills the log, and leaves the database small.
  const [key, value] = [btoa('filler'), btoa('x'.repeat(1_000_000))];
  const filler = { compare: [{ key, target: 'VERSION', version: 1 }], success: [{ request_put: { key, value } }] };
  while (segments().length === 1) await call('kv/txn', filler);
  await workload.run(call, 2 * matureSnapshotCount);
  await call('kv/compaction', { revision: workload.revision, physical: true });
  await call('maintenance/defragment', {});
  const names = segments().sort();
  return names.slice(0, -1).map((name) => join(directory, name));
}

/** @param writes the number of writes in each of five steps */
export async function makeFixture(
  kind: ServerKind,
  shape: Shape,
  random: RandomChoices,
  writes: number,
): Promise<Fixture> {
  // The database gets many commits, and lacks the last writes.
  const batches = ['--backend-batch-interval=5s', '--backend-batch-limit=25'];
  const snapshots = `--snapshot-count=${shape.isMature ? matureSnapshotCount : 150}`;
  let options = await prepareServer(kind, { pollMs: 10 });
  options = { ...options, extraArgs: [...fastFlags, ...batches, snapshots, ...walFlags(shape, options.dataDir)] };
  let server = await launch(options);
  try {
    const workload = new Workload(random, shape.isMature);
    const password = shape.hasAuth ? rootPassword : undefined;
    if (shape.hasAuth) await enableAuth(server);
    let call = await clientOf(server.clientUrl, password);
    await workload.run(call, 2 * writes);
    if (shape.isRestored || shape.isMature) {
      const log = placeOf(shape, options.dataDir, 'member/wal');
      const purged = shape.isMature ? await leaveFirstSegment(call, workload, log) : [];
      await server.stop();
      for (const path of purged) rmSync(path);
      if (shape.isRestored) options = await restore(options);
      server = await launch(options);
      call = await clientOf(server.clientUrl, password);
    }
    const earlier: Files[] = [];
    for (let step = 0; step < 3; step++) {
      earlier.push(readFiles(shape, options.dataDir));
      // Half of the restored directories keep revisions that neither the log nor a compaction has.
      const revision = Math.floor(workload.revision * (shape.isMature ? 0.95 : shape.hasAuth ? 0.4 : 0.9));
      if (step === 1) await call('kv/compaction', { revision, physical: true });
      // The defragmentation drops the checkpoints before the compaction, as two minutes of writes would.
      if (step === 1 && shape.isMature) await call('maintenance/defragment', {});
      if (step === 0 && shape.isMature) await call('auth/user/add', { name: 'ann', password: 'ann' });
      await workload.run(call, writes);
    }
    assert.deepEqual(await readKeys(call), workload.keysAt(Infinity));
    await server.kill();
    const traits = [shape.isRestored && 'restored', shape.hasAuth && 'auth', shape.hasWalDir && '--wal-dir'];
    const name = traits.filter((trait) => trait).join(', ') || 'plain';
    return { ...shape, name, files: readFiles(shape, options.dataDir), earlier, workload, options };
  } finally {
    await server.kill();
  }
}
