import assert from 'node:assert/strict';
import { closeSync, openSync, readdirSync, readFileSync, readSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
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
import { clientOf, enableAuth, readKeys, rootPassword, Workload } from './workload.ts';

/** The files of a data directory, by their relative paths. */
export type Files = ReadonlyMap<string, Buffer>;

export interface Shape {
  /** The directory comes from a restore, so its log lacks the first writes. */
  readonly isRestored: boolean;
  readonly hasAuth: boolean;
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
const segmentBytes = 1024 * 1024;

function readFiles(root: string): Files {
  const paths = readdirSync(root, { recursive: true, encoding: 'utf8' }).map((name) => join(root, name));
  const wanted = paths.filter(
    (path) => !/\.tmp|\.lock/.test(path) && statSync(path, { throwIfNoEntry: false })?.isFile(),
  );
  return new Map(
    wanted.map((path) => [relative(root, path), path.endsWith('.wal') ? readStart(path) : readFileSync(path)]),
  );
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
  ]);
  assert.equal(exit, 0, stderr);
  return { ...from, dataDir };
}

/** @param writes the number of writes in each of five steps */
export async function makeFixture(
  kind: ServerKind,
  shape: Shape,
  random: RandomChoices,
  writes: number,
): Promise<Fixture> {
  // The database gets many commits, and lacks the last writes.
  const extraArgs = [...fastFlags, '--backend-batch-interval=5s', '--backend-batch-limit=25', '--snapshot-count=150'];
  let options = await prepareServer(kind, { extraArgs, pollMs: 10 });
  let server = await launch(options);
  try {
    const workload = new Workload(random);
    const password = shape.hasAuth ? rootPassword : undefined;
    if (shape.hasAuth) await enableAuth(server);
    let call = await clientOf(server, password);
    await workload.run(call, 2 * writes);
    if (shape.isRestored) {
      await server.stop();
      options = await restore(options);
      server = await launch(options);
      call = await clientOf(server, password);
    }
    const earlier: Files[] = [];
    for (let step = 0; step < 3; step++) {
      earlier.push(readFiles(options.dataDir));
      // Half of the restored directories keep revisions that neither the log nor a compaction has.
      const revision = Math.floor(workload.revision * (shape.hasAuth ? 0.4 : 0.9));
      if (step === 1) await call('kv/compaction', { revision, physical: true });
      await workload.run(call, writes);
    }
    assert.deepEqual(await readKeys(call), workload.keysAt(Infinity));
    await server.kill();
    const name = `${kind}, ${shape.isRestored ? 'restored' : 'young'}${shape.hasAuth ? ', auth' : ''}`;
    return { ...shape, name, files: readFiles(options.dataDir), earlier, workload, options };
  } finally {
    await server.kill();
  }
}
