import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bytes, connect } from '@quorate/client';
import { scratchDir } from '@quorate/harness';
import { median } from './rows.ts';
import { runProgram } from './run-program.ts';
import { findProgram, type Server, type ServerKind, startRestored, startServer } from './servers.ts';

const pathOf = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const commandOf = (kind: ServerKind, tool: 'ctl' | 'utl'): [string, ...string[]] =>
  kind === 'etcd' ? [pathOf(`conformance/.bin/etcd${tool}37`)] : [pathOf('bin/quorate'), tool];

const kinds = ['etcd', 'quorate'] as const;
const startsPerRound = 10;
const keyCount = 100_000;
const valueBytes = 10_800;
const writers = 50;

/** Measures whole processes: their time, and with GNU time their largest resident memory. */
class ProcessSamples {
  private readonly samples = new Map<string, { ms: number; kibibytes: number }[]>();
  private readonly file: string;

  constructor(directory: string) {
    this.file = join(directory, 'memory');
  }

  async run(name: string, command: readonly string[]): Promise<void> {
    const startMs = performance.now();
    await runProgram('time', ['--format=%M', `--output=${this.file}`, ...command]);
    const sample = { ms: performance.now() - startMs, kibibytes: Number(readFileSync(this.file, 'utf8')) };
    this.samples.set(name, [...(this.samples.get(name) ?? []), sample]);
  }

  print(): void {
    for (const [name, samples] of [...this.samples].sort()) {
      const ms = median(samples.map((sample) => sample.ms)) ?? 0;
      const mebibytes = median(samples.map((sample) => sample.kibibytes / 1024)) ?? 0;
      console.log(`${name.padEnd(28)} ${ms.toFixed(0).padStart(6)} ms ${mebibytes.toFixed(0).padStart(6)} MiB`);
    }
  }
}

async function fill({ url }: Server): Promise<void> {
  await using client = connect(url);
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keyCount) await client.withValues(bytes).put(`key/${next++}`, randomBytes(valueBytes));
  };
  await Promise.all(Array.from({ length: writers }, write));
}

async function hashOf({ url }: Server): Promise<number> {
  await using client = connect(url, { timeoutMs: 120_000 });
  return (await client.maintenance.hashKeys()).hash;
}

/**
 * One tool saves a backup, the other one restores it, and the server of the first one must find the same keys in the
 * directory.
 */
async function saveAndRestore(samples: ProcessSamples, server: Server, kind: ServerKind, file: string): Promise<void> {
  const other = kind === 'etcd' ? 'quorate' : 'etcd';
  await samples.run(`snapshot save, ${kind}`, [
    ...commandOf(kind, 'ctl'),
    `--endpoints=${server.url}`,
    'snapshot',
    'save',
    file,
  ]);
  const restored = await startRestored(kind, (dataDir) =>
    samples.run(`snapshot restore, ${other}`, [
      ...commandOf(other, 'utl'),
      'snapshot',
      'restore',
      file,
      '--bump-revision=0',
      `--data-dir=${dataDir}`,
    ]),
  );
  assert.equal(await hashOf(restored).finally(() => restored.stop()), await hashOf(server));
}

/** Compares `quorate ctl` and `quorate utl` with etcd's tools: a single put, and a backup of over 1 GiB. */
export async function compareTools(rounds: number): Promise<void> {
  if (!existsSync(commandOf('etcd', 'utl')[0]) || findProgram('time') === undefined) {
    throw new Error("this needs GNU time and etcd's tools: npm run build-go -w @quorate/conformance");
  }
  const directory = scratchDir('bench-tools');
  const file = join(directory, 'snapshot.db');
  const samples = new ProcessSamples(directory);
  const server = await startServer('quorate', { isSecure: false });
  for (let i = 0; i < rounds * startsPerRound; i++) {
    await samples.run('Node.js without a program', [process.execPath, '--eval=0']);
    for (const kind of kinds)
      await samples.run(`put, ${kind}`, [...commandOf(kind, 'ctl'), `--endpoints=${server.url}`, 'put', 'a', 'b']);
  }
  await fill(server);
  for (let round = 0; round < rounds; round++) {
    for (const kind of kinds) await saveAndRestore(samples, server, kind, file);
  }
  console.log(
    `node ${process.version}, a backup of ${(statSync(file).size / 2 ** 30).toFixed(2)} GiB, medians of ${rounds} alternating rounds`,
  );
  samples.print();
  await server.stop();
}
