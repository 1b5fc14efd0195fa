import { join } from 'node:path';
import { assert } from '@quorate/base';
import { printable } from '@quorate/text-formats';
import { durationOf } from '../backup/times.ts';
import type { Invocation } from '../command-line/command.ts';
import { withExitCodes } from '../utl/failures.ts';
import { ClusterFolder, failure } from './cluster-folder.ts';
import type { ClusterRecord, Holder, Port } from './cluster-record.ts';
import { markChange, requireNewestRecord } from './newest-record.ts';
import { copyAdvice, problemsOfMembers } from './running-members.ts';

export interface Change {
  readonly record: ClusterRecord;
  /** These lines say what has happened, and what the operator does next. */
  readonly lines: readonly string[];
}

export function printLines({ program }: Invocation, lines: readonly string[]): void {
  program.stdout.write(lines.map((line) => `${printable(line)}\n`).join(''));
}

/** Saves a change, and names the folders that the operator must copy. */
export async function saveChange(invocation: Invocation, folder: ClusterFolder, change: Change): Promise<void> {
  await folder.save(change.record);
  const folders = [...folder.changed].map((name) => `  ${join(folder.root, name)}`);
  printLines(invocation, [...change.lines, ...(folders.length === 0 ? [] : ['Copy these folders:', ...folders])]);
}

/** Runs a command that changes an existing cluster folder. It first completes an interrupted command. */
export function changeCluster(
  invocation: Invocation,
  change: (folder: ClusterFolder, record: ClusterRecord) => Promise<Change>,
  { affectsMembers = true } = {},
): Promise<void> {
  return withExitCodes(async () => {
    const folder = await ClusterFolder.open(invocation.flags.text('dir'));
    await folder.withLock(async () => {
      const record = await folder.readRecord();
      assert(record !== undefined, 'an opened folder has a record');
      await requireNewestRecord(invocation.flags, folder, record, affectsMembers);
      await folder.save(record);
      const { record: changed, lines } = await change(folder, record);
      await saveChange(invocation, folder, { record: await markChange(folder, record, changed), lines });
    });
  });
}

export function findHolder({ holders }: ClusterRecord, name: string): Holder {
  const holder = holders.find((each) => each.name === name);
  if (holder !== undefined) return holder;
  const names = holders.map((each) => each.name).join(', ');
  throw failure(`no member or user has the name ${JSON.stringify(name)}. The names are ${names}`);
}

/** Refuses a step while a running member lacks the files of the step before, unless the operator forces it. */
export async function requireCurrentMembers(
  { flags }: Invocation,
  folder: ClusterFolder,
  record: ClusterRecord,
  ports: readonly Port[],
): Promise<void> {
  if (flags.isOn('force') || flags.isOn('offline')) return;
  const problems = await problemsOfMembers(folder, record, ports, durationOf(flags, 'timeout'));
  if (problems.length === 0) return;
  const lines = problems.map((line) => `  ${line}\n`).join('');
  throw failure(
    `this step would cut members off:\n${lines}${copyAdvice} Then repeat the command. --force skips this test.`,
  );
}
