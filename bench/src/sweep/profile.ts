import { readdirSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { removeScratchDir, scratchDir, sleep } from '@quorate/harness';
import type { Operation, Row } from './row.ts';
import type { Stage } from './stage.ts';
import type { Interface } from './wire.ts';

const shownFunctions = 5;
const profilerStartMs = 300;

/** Repeats an operation under V8's profiler, and names the functions that took the most time themselves. */
export async function profileOperation(stage: Stage, row: Row, operation: Operation, via: Interface): Promise<string> {
  const wire = stage.wires[via];
  await operation.prepare?.(wire);
  if (row.subject === 'tool') return describe(await profileTools(() => operation.run(wire)));
  const addresses = new Set([stage.wires.grpc.address, wire.address]);
  let isOver = false;
  const profiles = Promise.all([...addresses].map(fetchProfile)).finally(() => {
    isOver = true;
  });
  await sleep(profilerStartMs);
  // The profile must not have a preparation, so an operation that needs one runs once.
  do await operation.run(wire);
  while (!isOver && operation.prepare === undefined);
  return describe(await profiles);
}

async function fetchProfile(address: string): Promise<Profiler.Profile> {
  const response = await fetch(`http://${address}/debug/pprof/profile?seconds=1`);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Profiler.Profile;
}

async function profileTools(run: () => Promise<unknown>): Promise<Profiler.Profile[]> {
  const directory = scratchDir('sweep-profile');
  const { NODE_OPTIONS = '' } = process.env;
  process.env.NODE_OPTIONS = `${NODE_OPTIONS} --cpu-prof --cpu-prof-dir=${directory}`;
  try {
    await run();
    return readdirSync(directory).map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')));
  } finally {
    process.env.NODE_OPTIONS = NODE_OPTIONS;
    removeScratchDir(directory);
  }
}

function describe(profiles: readonly Profiler.Profile[]): string {
  if (profiles.length === 0) return 'none, because the tool was killed';
  const nodes = profiles.flatMap(({ nodes }) => nodes).filter(({ callFrame }) => callFrame.functionName !== '(idle)');
  const hitsOf = (some: readonly Profiler.ProfileNode[]): number =>
    some.reduce((sum, { hitCount = 0 }) => sum + hitCount, 0);
  const nameOf = ({ callFrame: { functionName, url } }: Profiler.ProfileNode): string =>
    functionName || (url === '' ? '(native)' : '(anonymous)');
  return [...Map.groupBy(nodes, nameOf)]
    .map(([name, some]) => ({ name, share: hitsOf(some) / hitsOf(nodes) }))
    .sort((a, b) => b.share - a.share)
    .slice(0, shownFunctions)
    .map(({ name, share }) => `${name} ${Math.round(100 * share)}%`)
    .join(', ');
}
