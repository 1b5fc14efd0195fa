import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { tampered } from '@quorate/harness';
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

type Files = Pick<Machine, 'dataDir' | 'hasConfigFile'>;

export const walOf = ({ dataDir, hasConfigFile }: Files): string =>
  hasConfigFile ? `${dataDir}.wal` : `${dataDir}/member/wal`;

/** Destroys the meta pages of the database, and the last record of the log. So the member cannot heal. */
export function damageFiles(machine: Files): void {
  writeFileSync(`${machine.dataDir}/member/snap/db`, Buffer.alloc(8192, 0xff), { flag: 'r+' });
  const path = `${walOf(machine)}/${readdirSync(walOf(machine)).findLast((name) => name.endsWith('.wal'))}`;
  const log = readFileSync(path);
  let last = 0;
  // The length of a frame leaves out its padding to a multiple of 8 bytes.
  for (let at = 0; at < log.length && log.readUInt32LE(at) > 0; at += 8 + 8 * Math.ceil(log.readUInt32LE(at) / 8))
    last = at + 7 + log.readUInt32LE(at);
  log.writeUInt8(log.readUInt8(last) ^ 0x40, last);
  writeFileSync(path, log.subarray(0, last + 1), { flag: 'r+' });
}

/** Changes a value in the database, which only a comparison with other members shows. */
export function rotValue({ dataDir }: Machine, value: string): void {
  const path = `${dataDir}/member/snap/db`;
  writeFileSync(path, tampered(readFileSync(path), value, value.toUpperCase()));
}

/** Returns the flags of the command `quorate recover` that an advice quotes. */
function advisedFlags(advice: string): string[] {
  const flags = /[`"]quorate recover([^`"]*)[`"]/.exec(advice)?.[1] ?? assert.fail(`no command is in: ${advice}`);
  return flags.match(/\S+/g) ?? [];
}

/** Stops the member, runs `quorate recover`, and starts the member as usual. Returns the output of the command. */
export async function recoverAndStart(machine: Machine, ...flags: readonly string[]): Promise<string> {
  await machine.stop();
  const output = await machine.recover(...flags);
  machine.start();
  return output;
}

export const followAdvice = (machine: Machine, advice: string): Promise<string> =>
  recoverAndStart(machine, ...advisedFlags(advice));

/**
 * Follows an advice whose command asks for a choice, and repeats the command with the flag that has this effect.
 * @param stopped the members that must stop before that choice
 */
export async function followChoice(
  machine: Machine,
  advice: string,
  effect: 'continues with that directory' | 'joins that cluster',
  stopped: readonly Machine[] = [],
): Promise<string> {
  await machine.stop();
  const { stdout } = await machine.tryRecover(['--yes', ...advisedFlags(advice)]);
  await Promise.all(stopped.map((other) => other.stop()));
  return recoverAndStart(machine, new RegExp(`(--keep=\\S+) ${effect}`).exec(stdout)?.[1] ?? assert.fail(stdout));
}
