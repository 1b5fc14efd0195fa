// Measures the size of the databases under the load of Kubernetes, while many clients keep listing the pods.
import { existsSync, statSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@quorate/client';
import type { Case, Figure } from './cases.ts';
import { kubeload, startLoad } from './kubernetes-cases.ts';
import { type Server, type ServerKind, startCluster } from './servers.ts';

const mebibyte = 2 ** 20;
/** The writes of ten minutes exceed this quota unless the compactions keep up. */
const quotaBytes = 256 * mebibyte;
const sampleMs = 500;
const statusTimeoutMs = 60_000;

type Result = Readonly<Record<'writes' | 'p99' | 'lists' | 'compactedLists' | 'failedCalls' | 'alarms', number>>;

/** Returns the largest sizes of a member's database until the signal is aborted. */
async function sampleSizes({ url, databaseFile }: Server, signal: AbortSignal) {
  await using client = connect(url, { timeoutMs: statusTimeoutMs });
  const sizes = { fileBytes: 0, usedBytes: 0, failedCalls: 0 };
  while (!signal.aborted) {
    await setTimeout(sampleMs);
    sizes.fileBytes = Math.max(sizes.fileBytes, statSync(databaseFile).size);
    try {
      sizes.usedBytes = Math.max(sizes.usedBytes, (await client.maintenance.status()).databaseBytesInUse);
    } catch (error) {
      if (sizes.failedCalls++ === 0) console.error(`the status of ${url} has failed: ${error}`);
    }
  }
  return sizes;
}

async function measure(kind: ServerKind, flags: readonly string[]): Promise<Figure[]> {
  if (!existsSync(kubeload)) throw new Error('this needs: npm run build-go -w @quorate/conformance -- kubeload');
  const { members, stop } = await startCluster(kind, 3, {
    isSecure: false,
    flags: [`--quota-backend-bytes=${quotaBytes}`],
  });
  const load = startLoad(members, flags);
  const end = new AbortController();
  const sampling = Promise.all(members.map((member) => sampleSizes(member, end.signal)));
  try {
    await load.run();
    const result = await load.run<Result>('listers');
    end.abort();
    const sizes = await sampling;
    const largest = (key: 'fileBytes' | 'usedBytes') => Math.max(...sizes.map((size) => size[key])) / mebibyte;
    const failedCalls = sizes.reduce((sum, size) => sum + size.failedCalls, result.failedCalls);
    return [
      { name: 'largest database file', value: largest('fileBytes'), unit: 'MiB' },
      { name: 'largest size in use', value: largest('usedBytes'), unit: 'MiB' },
      { name: 'writes', value: result.writes, unit: 'done' },
      { name: 'write p99', value: result.p99, unit: 'ms' },
      { name: 'lists', value: result.lists, unit: 'done' },
      { name: 'lists that were compacted', value: result.compactedLists, unit: 'times' },
      { name: 'failed calls', value: failedCalls, unit: 'times' },
      { name: 'alarms', value: result.alarms, unit: 'times' },
    ];
  } finally {
    end.abort();
    load.stop();
    await sampling.finally(stop);
  }
}

/** @param settings flags of kubeload, such as `pods=5000` */
export function listersCase(minutes: number, settings: readonly string[]): Case {
  if (!(minutes > 0)) throw new Error('--listers-minutes must be a positive number');
  const all = ['listers=50', 'pods=2000', `seconds=${Math.ceil(minutes * 60)}`, ...settings];
  const flags = all.map((setting) => `--${setting}`);
  return {
    name: 'listers',
    meaning: 'three members under the load of Kubernetes, with 50 listers',
    runKind: (kind) => measure(kind, flags),
  };
}
