// The main benchmark. conformance/go/kubeload makes the load.
import { spawn } from 'node:child_process';
import { open } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Case, Figure } from './cases.ts';
import type { LoadResult } from './h2load.ts';
import type { Usage } from './process-usage.ts';
import type { Server } from './servers.ts';

export const kubeload = fileURLToPath(new URL('../../conformance/.bin/kubeload', import.meta.url));

type Phase = 'full' | 'light' | 'paced' | 'compact' | 'list' | 'hash' | 'listers' | 'soak';
type PhaseResult = LoadResult & { readonly writes: number; readonly listMs: number };
type Load = ReturnType<typeof startLoad>;

const sampleMs = 500;
/** The followers get this time to finish a compaction. */
const settleMs = 2000;

export function startLoad(members: readonly Pick<Server, 'url'>[], flags: readonly string[]) {
  const args = [`--endpoints=${members.map(({ url }) => url)}`, ...flags];
  const child = spawn(kubeload, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    /** Without a phase, it waits until the objects are stored. */
    async run<Result = PhaseResult>(phase?: Phase): Promise<Result> {
      if (phase !== undefined) child.stdin.write(`"${phase}"\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error('the load has failed');
      return JSON.parse(value);
    },
    stop: () => child.kill(),
  };
}

/** Some kernels drop unused pages of files within a minute, but not the pages that etcd has mapped. */
async function loadIntoCache(path: string): Promise<void> {
  const file = await open(path);
  const buffer = Buffer.allocUnsafe(2 ** 20);
  try {
    while ((await file.read(buffer, 0, buffer.length)).bytesRead > 0);
  } finally {
    await file.close();
  }
}

async function measure(load: Load, phase: Phase, members: readonly Server[]) {
  for (const { databaseFile } of members) await loadIntoCache(databaseFile);
  const before = members.map((member) => member.usage());
  let memoryBytes = 0;
  const sampler = setInterval(() => {
    memoryBytes = Math.max(memoryBytes, ...members.map((member) => member.usage().anonymousBytes));
  }, sampleMs);
  const result = await load.run(phase).finally(() => clearInterval(sampler));
  const used = (key: keyof Usage) => members.map((member, i) => member.usage()[key] - (before[i]?.[key] ?? 0));
  const total = (key: keyof Usage) => used(key).reduce((sum, value) => sum + value);
  const mainThreadMs = Math.max(...used('mainThreadMs'));
  return {
    ...result,
    cpuMs: total('cpuMs'),
    mainThreadMs,
    readMB: total('readBytes') / 1e6,
    memoryMiB: memoryBytes / 2 ** 20,
  };
}

/**
 * Members run for months, but V8 needs minutes of load to optimize their code. The light phases have many small
 * batches, so that it also optimizes the code that runs once for each batch. The paced phase compacts a burst.
 * @returns the processor time for a write in each phase
 */
async function warmUp(load: Load, members: readonly Server[]): Promise<Figure[]> {
  await load.run();
  const figures: Figure[] = [];
  for (const [index, phase] of (['full', 'paced', 'light', 'light', 'light', 'full'] as const).entries()) {
    const { cpuMs, writes } = await measure(load, phase, members);
    figures.push({ name: `start ${index + 1} ${phase} cpu`, value: (cpuMs * 1000) / writes, unit: 'µs', goal: 1 });
  }
  return figures;
}

async function runRound(load: Load, members: readonly Server[]): Promise<Figure[]> {
  // This cluster has been idle, and the cluster of the previous round may still work in the background.
  await load.run('light');
  await load.run('compact');
  await setTimeout(settleMs);
  const paced = await measure(load, 'paced', members);
  const full = await measure(load, 'full', members);
  const thread: Figure = { name: 'full main thread', value: (full.mainThreadMs * 1000) / full.writes, unit: 'µs' };
  return [
    { name: 'full rate', value: full.perSecond, unit: 'per second', goal: 2.2 },
    { name: 'full p99', value: full.p99, unit: 'ms' },
    { name: 'full list', value: full.listMs, unit: 'ms' },
    { name: 'full cpu', value: (full.cpuMs * 1000) / full.writes, unit: 'µs' },
    ...(members[0]?.kind === 'etcd' ? [] : [thread]),
    { name: 'full memory', value: full.memoryMiB, unit: 'MiB' },
    { name: 'full disk reads', value: full.readMB, unit: 'MB' },
    { name: 'paced cpu', value: paced.cpuMs, unit: 'ms', goal: 1.6 },
    { name: 'paced p50', value: paced.p50, unit: 'ms', goal: 1.2 },
    { name: 'paced p99', value: paced.p99, unit: 'ms', goal: 2 },
    { name: 'paced list', value: paced.listMs, unit: 'ms', goal: 1.6 },
    { name: 'paced memory', value: paced.memoryMiB, unit: 'MiB' },
    { name: 'paced disk reads', value: paced.readMB, unit: 'MB' },
  ];
}

/** @param settings flags of kubeload, such as `pod-bytes=20000` */
export function kubernetesCases(settings: readonly string[]): Case[] {
  const caseOf = (name: string, meaning: string, ...own: string[]): Case => ({
    name,
    meaning: `three members under the load of Kubernetes${meaning}`,
    startLoad({ members }) {
      const load = startLoad(
        members,
        [...own, ...settings].map((setting) => `--${setting}`),
      );
      const warm = warmUp(load, members);
      return {
        async runRound() {
          const figures = [...(await warm), ...(await runRound(load, members))];
          return figures.map((figure) => ({ ...figure, name: `${name} ${figure.name}` }));
        },
        stop: load.stop,
      };
    },
  });
  return [
    { ...caseOf('kubernetes', ''), hasFloor: true },
    { ...caseOf('kubernetes-tls', ', with TLS'), isSecure: true },
    caseOf('kubernetes-large', ', with 150,000 pods', 'pods=150000'),
  ];
}
