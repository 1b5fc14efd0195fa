import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import type { Machine } from './machine.ts';

/** Takes the directory of a stopped member away, as a boot without its volume does. */
export function unmount({ dataDir }: Machine): void {
  renameSync(dataDir, `${dataDir}.volume`);
}

export function mount(machine: Machine): void {
  machine.removeData();
  renameSync(`${machine.dataDir}.volume`, machine.dataDir);
}

/** Returns the number of databases that repairs have moved aside. */
export function copyCount({ dataDir }: Machine): number {
  const member = `${dataDir}/member`;
  return existsSync(member) ? readdirSync(member).filter((name) => name.startsWith('snap.aside')).length : 0;
}

export function damageHeader({ dataDir }: Machine): void {
  writeFileSync(`${dataDir}/member/snap/db`, Buffer.alloc(8192, 0xff), { flag: 'r+' });
}

/** Changes a value in the database, which only a comparison with other members shows. */
export function rotValue({ dataDir }: Machine, value: string): void {
  const path = `${dataDir}/member/snap/db`;
  const text = readFileSync(path, 'latin1');
  assert.ok(text.includes(value));
  writeFileSync(path, text.replaceAll(value, value.toUpperCase()), 'latin1');
}

/**
 * Follows an advice literally: stops the member, runs the command `mv` if there is one, and starts it with the flag
 * `--join`.
 */
export async function followAdvice(machine: Machine, advice: string): Promise<void> {
  const [move, join] = [/`(mv .+?)`/, /`(--join=.+?)`/].map((pattern) => pattern.exec(advice)?.[1]);
  assert.ok(join !== undefined, `no flag --join is in: ${advice}`);
  await machine.stop();
  if (move !== undefined) execFileSync('sh', ['-c', move]);
  machine.start(join);
}
