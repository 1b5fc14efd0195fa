import { apiError, errors } from '@quorate/api';
import { noMetrics, silentLogger } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import type { Database } from '@quorate/bbolt';
import { checkRevision } from '@quorate/recovery';
import { hashKeys, type KeyHashResult, openStore } from '@quorate/state-machine';
import { CommittedReader } from '@quorate/storage';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { print, readFormat } from '../command-line/output.ts';
import { Progress } from '../command-line/progress.ts';
import { CountingDisk } from './counting-disk.ts';
import { checkExists, lockTimeoutOf, openDatabase, openOrExit } from './database-file.ts';
import { withExitCodes } from './failures.ts';
import { readOnlyBackend } from './read-only-backend.ts';

/** Prints the hash of all keys and their history, which members return for the call HashKV. */
export async function hashkv({ program, args, flags }: Invocation): Promise<void> {
  const format = readFormat(flags);
  const path = args[0] as string;
  await checkExists(path);
  const clock = new NodeClock();
  const progress = new Progress(program.stderr, 'reading');
  const disk = new CountingDisk('read', progress);
  const deps = { disk, clock };
  const options = { readOnly: true, lockTimeoutMs: lockTimeoutOf(flags) };
  const { database, close } = await openOrExit(path, () => openDatabase(deps, path, options));
  let result: KeyHashResult;
  try {
    // The index and the hash read the file once each.
    disk.expectedBytes = 2 * database.sizeBytes;
    result = await withExitCodes(() => hashOf(database, clock, flags.integer('rev')));
  } finally {
    progress.end();
    await close();
  }
  const { hash, hashRevision, compactRevision } = result;
  const row = [hash, hashRevision, compactRevision].map(String);
  print(program, format, {
    simple: (out) => out.line(row.join(', ')),
    fields: (out) => out.fields({ Hash: hash, 'Hash revision': hashRevision, 'Compact revision': compactRevision }),
    json: () => JSON.stringify({ hash, hashRevision, compactRevision }),
    table: () => ({ columns: ['hash', 'hash revision', 'compact revision'], rows: [row] }),
  });
}

async function hashOf(database: Database, clock: NodeClock, revision: number): Promise<KeyHashResult> {
  using view = new CommittedReader(database.beginRead());
  checkRevision(view);
  const deps = { clock, random: new NodeRandom(), logger: silentLogger, metrics: noMetrics };
  const store = await openStore({ ...deps, backend: readOnlyBackend(view) });
  // An interrupted compaction must not continue here.
  store.close();
  const result = await hashKeys(store, revision);
  if (typeof result !== 'string') return result;
  throw new ExitError(exitCodes.failure, mvccMessage(errors[result].message), { cause: apiError(result) });
}

/** Returns the message of the store for the message of a response: `mvcc: …` for `etcdserver: mvcc: …`. */
const mvccMessage = (message: string): string => message.replace(/^etcdserver: /, '');
