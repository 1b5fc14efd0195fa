import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { concatBytes, type MemoryDisk, SeededRandom } from '@quorate/base';
import { type Findings, type Plan, planRecovery } from '@quorate/recovery';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { databasePath, Machine, tuning } from '../../testing/machine.ts';
import { memberDeps } from '../../testing/member-deps.ts';
import { MemberRecovery, type MemberRecoveryDeps, type MemberRecoveryOptions } from '../member-recovery.ts';

export const keepDirectory = (path: string, walPath?: string) =>
  ({ keep: { kind: 'directory', text: path, path, walPath } }) as const;
export const keepSnapshot = (path: string) => ({ keep: { kind: 'snapshot', text: path, path } }) as const;

/** Prepares a machine once. Each call returns a copy of it. */
function prepared(prepare: (machine: Machine) => Promise<void>): () => Promise<Machine> {
  const machine = new Machine();
  let preparing: Promise<void> | undefined;
  return async () => {
    preparing ??= prepare(machine);
    await preparing;
    return machine.clone();
  };
}

export const singleMember = prepared((machine) => machine.run((client) => client.put([['key', 'value']])));
export const withoutMajority = prepared((machine) => machine.loseMajority());

/** Writes the file of `snapshot save`. */
export async function saveSnapshot(machine: Machine, path: string): Promise<void> {
  const database = await machine.disk.readFile(databasePath);
  await machine.write(path, concatBytes([database, createHash('sha256').update(database).digest()]));
}

/** Returns a recovery whose other members are gone. */
export function recoveryOf(
  machine: Machine,
  options: MemberRecoveryOptions = {},
  changes: Partial<MemberRecoveryDeps> = {},
): MemberRecovery {
  const deps = {
    ...memberDeps(machine.disk, new SeededRandom(2)),
    probe: async () => 'refused',
    withMembership: assert.fail,
    ...changes,
  };
  return new MemberRecovery(
    deps as MemberRecoveryDeps,
    { ...makeConfig(parseArguments(machine.flags)), tuning },
    options,
  );
}

export function examine(...given: Parameters<typeof recoveryOf>): Promise<Findings> {
  const recovery = recoveryOf(...given);
  return recovery.examine().finally(() => recovery.close());
}

export function planOf(findings: Findings): Plan {
  const verdict = planRecovery(findings);
  return verdict.kind === 'plan' ? verdict : assert.fail(verdict.reason);
}

/** Returns the paths in a directory and below it, with a digest for each file. The locks do not count. */
export async function treeOf(disk: MemoryDisk, directory = ''): Promise<string[]> {
  const paths: string[] = [];
  for (const name of await disk.list(directory || '/')) {
    const path = `${directory}/${name}`;
    const content = await disk.readFile(path).catch(() => undefined);
    if (content === undefined) paths.push(path, ...(await treeOf(disk, path)));
    else if (!name.endsWith('.lock')) paths.push(`${path} ${createHash('sha1').update(content).digest('hex')}`);
  }
  return paths;
}
