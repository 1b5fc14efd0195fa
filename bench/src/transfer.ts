import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { scratchDir } from '@quorate/harness';
import { findProgram, startServer } from './servers.ts';

const quorate = fileURLToPath(new URL('../../bin/quorate', import.meta.url));
const keyCount = 1_000_000;
const mebibytesMax = 250;
/** The reader of the output is slower than `diff`. */
const pipeBytesPerMs = 3_000;
const value = 'v'.repeat(100);

type Form = readonly [start: string, entry: (key: string) => string, separator: string, end: string];

const forms: Readonly<Record<string, Form>> = {
  'keys.jsonl': ['', (key) => JSON.stringify({ key, value }), '\n', '\n'],
  'etcdctl.json': [
    '{"header":{"cluster_id":1},"kvs":[',
    (key) => JSON.stringify({ key: btoa(key), mod_revision: 2, value: btoa(value) }),
    ',',
    ']}',
  ],
  'consul.json': ['[', (key) => JSON.stringify({ key, flags: 0, value: btoa(value) }, undefined, '\t'), ',\n', ']'],
  'flat.json': ['{', (key) => `"${key}":"${value}"`, ',', '}'],
  'flat.yaml': ['', (key) => `${key}: ${value}`, '\n', '\n'],
  'keys.env': ['', (key) => `${key}=${value}`, '\n', '\n'],
};

/** Each step has its exit code; 3 is a rejected file. */
const steps: readonly (readonly [line: string, code: number])[] = [
  ['import keys.jsonl', 0],
  ['import flat.json', 3],
  ['import flat.yaml', 3],
  ['import keys.env', 3],
  ['diff a/ b/', 1],
  ['export a/ -o out.jsonl', 0],
  ['export a/ -o out.yaml', 0],
  ['import out.yaml --prefix=c/', 0],
  ['import etcdctl.json', 0],
  ['import consul.json', 0],
  ['copy a/ b/', 0],
  ['diff a/ c/a/', 0],
  ['ls a/', 0],
];

function* contentOf([start, entry, separator, end]: Form): Generator<string> {
  for (let first = 0; first < keyCount; first += 1_000) {
    const entries = Array.from({ length: 1_000 }, (_, i) => entry(`a/${keyCount + first + i}`));
    yield (first === 0 ? start : separator) + entries.join(separator);
  }
  yield end;
}

async function measure(cwd: string, url: string, line: string, code: number): Promise<void> {
  const args = line.split(' ');
  const [, name = ''] = args;
  if (forms[name] !== undefined) await writeFile(join(cwd, name), contentOf(forms[name]));
  const command = [quorate, 'ctl', `--endpoints=${url}`, '--command-timeout=1m', ...args];
  const child = spawn('time', ['--quiet', '--format=%M %U', '--output=figures', ...command], { cwd });
  const [closed, errors] = [once(child, 'close'), child.stderr.toArray()];
  for await (const chunk of child.stdout) await setTimeout(chunk.length / pipeBytesPerMs);
  assert.equal((await closed)[0], code, (await errors).join(''));
  if (args[0] === 'import') rmSync(join(cwd, name));
  const [kibibytes = 0, seconds = 0] = readFileSync(join(cwd, 'figures'), 'utf8').split(' ').map(Number);
  const figures = `${(kibibytes / 1024).toFixed(0).padStart(4)} MiB ${seconds.toFixed(1).padStart(6)} s`;
  console.log(`${line.padEnd(30)} ${figures}${code === 3 ? '  rejected' : ''}`);
  if (kibibytes / 1024 >= mebibytesMax) process.exitCode = 1;
}

/** Measures the commands that read or write many keys. The exit code is 1 if one of them needs too much memory. */
export async function measureTransfer(): Promise<void> {
  if (findProgram('time') === undefined) throw new Error('this needs GNU time');
  const server = await startServer('quorate', { isSecure: false });
  const directory = scratchDir('bench-transfer');
  console.log(
    `node ${process.version}, ${keyCount} keys: largest memory (limit ${mebibytesMax} MiB) and user CPU time`,
  );
  for (const [line, code] of steps) await measure(directory, server.url, line, code);
  await server.stop();
}
