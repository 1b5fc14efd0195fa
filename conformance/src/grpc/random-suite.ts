import { SeededRandom } from '@quorate/base';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import type { CallResult } from './connection.ts';
import { type GeneratedCall, Generator, type StoreView } from './generator.ts';
import { runPart, type ServerPair } from './pair.ts';
import { ALL_KEYS } from './requests.ts';
import type { Message } from './services.ts';

/** The number of concurrent reads between two writes. */
const READS_BETWEEN_WRITES = 3;
const RESTARTS = 2;
const QUICK_OPERATIONS = 1500;

/** Updates the revision and compaction from the response of the reference. */
function observe(view: StoreView, call: GeneratedCall, result: CallResult): void {
  if (!result.ok) return;
  const header = result.message.header as Message | null;
  if (header !== null && header !== undefined) view.revision = Math.max(view.revision, Number(header.revision));
  if (call.method === 'KV.Compact') view.compactRevision = Number(call.request.revision);
}

/** Sends a random write to both servers, unless the write is a compaction. */
export async function writeRandomly(pair: ServerPair, generator: Generator, name: string): Promise<void> {
  const call = generator.write();
  if (call.method !== 'KV.Compact') observe(generator.view, call, await pair.unary(name, call.method, call.request));
}

/** The keys of a lease have no defined order, so they are sorted before the comparison. */
function sortedKeys(result: CallResult): CallResult {
  if (!result.ok) return result;
  const keys = result.message.keys as Buffer[];
  return { ok: true, message: { ...result.message, keys: [...keys].sort(Buffer.compare) } };
}

async function compareCall(pair: ServerPair, name: string, call: GeneratedCall): Promise<CallResult> {
  const { method, request, masked = [] } = call;
  if (method !== 'Lease.LeaseTimeToLive') return pair.unary(name, method, request, { masked });
  const results = await pair.both(async (connection) => sortedKeys(await connection.unary(method, request)));
  pair.checkResults(name, method, request, results, masked);
  return results.reference;
}

/** Compares the whole state: all keys at current and old revisions, leases and hashes. */
async function compareState(pair: ServerPair, name: string, view: StoreView): Promise<void> {
  const revisions = [0, view.compactRevision, Math.floor((view.compactRevision + view.revision) / 2), view.revision];
  for (const revision of new Set(revisions)) {
    await pair.unary(`${name}: all keys at ${revision}`, 'KV.Range', { ...ALL_KEYS, revision });
    if (revision !== view.compactRevision || revision === 0) {
      await pair.unary(`${name}: hash at ${revision}`, 'Maintenance.HashKV', { revision });
    }
  }
  await pair.unary(`${name}: leases`, 'Lease.LeaseLeases', {});
}

async function randomOperations(pair: ServerPair, options: Options): Promise<void> {
  const generator = new Generator(new SeededRandom(options.seed));
  const { view } = generator;
  const operations = options.quick ? Math.min(options.operations, QUICK_OPERATIONS) : options.operations;
  const restartEvery = Math.ceil(operations / (RESTARTS + 1));
  let operation = 0;
  let nextRestart = restartEvery;
  while (operation < operations) {
    const write = generator.write();
    const written = await compareCall(pair, `seed ${options.seed} operation ${operation++}`, write);
    observe(view, write, written);
    const reads = Array.from({ length: READS_BETWEEN_WRITES }, () => generator.read());
    await Promise.all(
      reads.map(async (read) => {
        const result = await compareCall(pair, `seed ${options.seed} operation ${operation++}`, read);
        observe(view, read, result);
      }),
    );
    if (operation >= nextRestart && operation < operations) {
      nextRestart += restartEvery;
      const how = generator.chance(50) ? 'stop' : 'kill';
      await compareState(pair, `before ${how} at operation ${operation}`, view);
      await pair.restart(how);
      await compareState(pair, `after ${how} at operation ${operation}`, view);
    }
  }
  await compareState(pair, 'at the end', view);
  await pair.unary('defragment', 'Maintenance.Defragment', {});
  await compareState(pair, 'after defragment', view);
}

/** Sends random unary requests from a seed to both servers and compares each response. */
export async function runRandomPart(options: Options, report: Report, directory: string): Promise<void> {
  await runPart('grpc random', options, report, directory, [], (pair) => randomOperations(pair, options));
}
