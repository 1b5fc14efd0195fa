// This file runs the program of conformance/go/raftbench and the benchmarks of the Go library.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { GoTest } from './cases.ts';

const conformance = fileURLToPath(new URL('../../../conformance', import.meta.url));
const testBinaries: Record<string, string> = {
  'go.etcd.io/raft/v3': 'raft.test',
  'go.etcd.io/raft/v3/quorum': 'quorum.test',
};

function libraryVersion() {
  const pinned = readFileSync(join(conformance, 'go', 'go.mod'), 'utf8');
  return /go\.etcd\.io\/raft\/v3 (v\S+)/.exec(pinned)?.[1];
}

/** Builds the missing programs. If that is not possible, it prints the reason and returns no `version`. */
export function prepareGo() {
  const names = ['raftbench', ...Object.values(testBinaries)];
  const built = spawnSync(process.execPath, [join(conformance, 'scripts', 'build-go.ts'), ...names], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return { version: built.status === 0 ? libraryVersion() : undefined };
}

function run(program: string, args: string[]) {
  const result = spawnSync(join(conformance, '.bin', program), args, { encoding: 'utf8' });
  if (result.status !== 0) throw new Error(`${program} ${args.join(' ')}: ${result.stderr || result.error}`);
  return result.stdout;
}

/** Measures the same case with the Go library. */
export function runGoCase(name: string, timeMs: string) {
  return JSON.parse(run('raftbench', ['-time', String(timeMs), name]));
}

/** Runs a benchmark of the Go library, which measures only the elapsed time. */
export function runGoTest({ module, benchmark }: GoTest, timeMs: string) {
  const pattern = benchmark
    .split('/')
    .map((part) => `^${part}$`)
    .join('/');
  const output = run(testBinaries[module] ?? module, [
    ...['-test.run', '^$', '-test.bench', pattern, '-test.benchmem'],
    ...['-test.benchtime', `${timeMs}ms`],
  ]);
  const [, clockNs] = /\s([\d.]+) ns\/op/.exec(output) ?? [];
  const [, bytes] = /\s([\d.]+) B\/op/.exec(output) ?? [];
  if (clockNs === undefined || bytes === undefined) throw new Error(`${benchmark} printed no figures:\n${output}`);
  return { clockNs: Number(clockNs), bytes: Number(bytes) };
}
