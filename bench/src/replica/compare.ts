import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freePorts, waitUntil } from '@quorate/harness';
import { median } from '../rows.ts';
import type { Figures, Load } from './node.ts';

const hashicorp = fileURLToPath(new URL('../../../conformance/.bin/hashicorp', import.meta.url));
const ours = fileURLToPath(new URL('node.ts', import.meta.url));
const libraries: Readonly<Record<string, (args: string[]) => string[]>> = {
  'hashicorp/raft': (args) => [hashicorp, ...args],
  'Quorate, Buffer': (args) => [process.execPath, ours, ...args],
  'Quorate, JSON': (args) => [process.execPath, ours, ...args, 'json'],
};
const loads: readonly Load[] = [1, 500].flatMap((inFlight) =>
  [16, 1024].map((bytes) => ({ bytes, inFlight, durationMs: 3_000 })),
);
/** The first load also runs before the others, to show the rate of fresh processes. */
const runs = [loads[0] as Load, { ...(loads[0] as Load), durationMs: 5_000 }, ...loads];
const warmUpRun = 1;

function startNode([program = '', ...args]: string[]) {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const ask = async <Response>(load: Load | null): Promise<Response> => {
    child.stdin.write(`${JSON.stringify(load)}\n`);
    const { done, value } = await lines.next();
    if (done) throw new Error(`${program} has ended`);
    return JSON.parse(value);
  };
  return { ask, stop: () => child.kill('SIGKILL') && exited };
}

async function runCluster(commandOf: (args: string[]) => string[]): Promise<Figures[]> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const nodes = addresses.map((_, i) => startNode(commandOf([String(i), addresses.join(), join(folder, String(i))])));
  let total = 0;
  /** Waits until every node has applied exactly the acknowledged commands. @returns the leader */
  const settle = async () => {
    let leader: (typeof nodes)[number] | undefined;
    const isSettled = async (): Promise<boolean> => {
      const statuses = await Promise.all(nodes.map(({ ask }) => ask<{ isLeader: boolean; count: number }>(null)));
      leader = nodes[statuses.findIndex(({ isLeader }) => isLeader)];
      return leader !== undefined && statuses.every(({ count }) => count === total);
    };
    await waitUntil(`a leader and ${total} commands on all nodes`, 30_000, isSettled, 50);
    return leader as (typeof nodes)[number];
  };
  try {
    const results: Figures[] = [];
    for (const load of runs) {
      const figures = await (await settle()).ask<Figures>(load);
      total += figures.commands;
      results.push(figures);
    }
    await settle();
    return results;
  } finally {
    await Promise.all(nodes.map(({ stop }) => stop()));
    rmSync(folder, { recursive: true });
  }
}

/** Compares the replica library with hashicorp/raft, and prints a table in Markdown. */
export async function compareReplicas(rounds: number): Promise<void> {
  if (!existsSync(hashicorp))
    throw new Error('build hashicorp/raft first: npm run build-go -w @quorate/conformance -- hashicorp');
  const all = Object.values(libraries).map((commandOf) => ({ commandOf, results: [] as Figures[][] }));
  for (let round = 0; round < rounds; round++)
    for (const { commandOf, results } of all) results.push(await runCluster(commandOf));
  console.log(`| commands | ${Object.keys(libraries).join(' | ')} |\n| --- | ---: | ---: | ---: |`);
  for (const [run, { bytes, inFlight }] of runs.entries()) {
    if (run === warmUpRun) continue;
    const medians = (key: keyof Figures) =>
      all.map(({ results }) => median(results.map((each) => each[run]?.[key] ?? 0)) ?? 0);
    const [rates, p99s] = [medians('perSecond'), medians('p99Ms')];
    const cells = rates.map((rate, i) => {
      const ratio = i === 0 ? '' : ` (${(rate / (rates[0] ?? 1)).toFixed(2)})`;
      return `${Math.round(rate).toLocaleString('en')} /s${ratio}, p99 ${p99s[i]?.toFixed(1)} ms`;
    });
    console.log(`| ${bytes} bytes, ${inFlight} at a time${run === 0 ? ', fresh' : ''} | ${cells.join(' | ')} |`);
  }
}
