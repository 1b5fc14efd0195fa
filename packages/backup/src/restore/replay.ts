import { CodedError, crc32c } from '@quorate/base';
import { KeyValueFields } from '@quorate/state-machine';
import { damaged } from '../errors.ts';
import type { SegmentFile } from '../format/names.ts';
import { addChecksum, type LeaseRecord, readRecords } from '../format/records.ts';
import type { ReadDeps } from './contract.ts';
import { readSegments } from './read-segments.ts';

/** It is valid only during the visit, except for its record. */
export interface Change {
  readonly record: Uint8Array;
  readonly fields: KeyValueFields;
  readonly isDelete: boolean;
  /** The place of the change in its transaction. */
  readonly sub: number;
  /** The change had happened by this time. */
  readonly byMs: number;
}

export interface ChangeVisitor {
  change(change: Change): void;
  lease?(lease: LeaseRecord): void;
  /** Lets the visitor write what it has collected. */
  afterBlock?(): Promise<void> | void;
}

/**
 * Visits each change of segments without a gap once, also where those of two jobs overlap. It checks that they are of
 * one history.
 * @throws CodedError backup/damaged, backup/diverged, also after the visit of wrong changes
 */
export async function replay(deps: ReadDeps, files: readonly SegmentFile[], visitor: ChangeVisitor): Promise<void> {
  const fields = new KeyValueFields();
  const current = { record: new Uint8Array(0) as Uint8Array, fields, isDelete: false, sub: 0, byMs: 0 };
  let revision = files[0]?.after ?? 0;
  let previousAfter = revision;
  let sum: number | undefined;
  for await (const { file, header, blocks } of readSegments(deps, files)) {
    const known = revision;
    const agreed = Math.min(file.after, previousAfter);
    if (file.last > file.after) previousAfter = file.after;
    let newSum = sum ?? header.sumBefore;
    const change = (record: Uint8Array, isDelete: boolean) => {
      const { mod } = fields.read(record);
      if (mod <= known) return;
      if (mod !== revision && mod !== revision + 1) throw damaged(file.name, `revision ${mod} follows ${revision}`);
      current.sub = mod === revision ? current.sub + 1 : 0;
      current.record = record;
      current.isDelete = isDelete;
      revision = mod;
      newSum = addChecksum(newSum, crc32c(0, record));
      visitor.change(current);
    };
    const time = (byMs: number) => {
      current.byMs = byMs;
    };
    for await (const block of blocks) {
      readRecords(block, { change, time, lease: (lease) => visitor.lease?.(lease) });
      await visitor.afterBlock?.();
    }
    if (file.last >= known && (revision !== file.last || newSum !== header.end.sum)) {
      // Neither file is damaged, so a restore must not choose between them.
      const problem = `${file.name} does not continue the segments before it: two jobs have saved different histories`;
      throw new CodedError('backup/diverged', `${problem}; the nearest revision before that is ${agreed}`);
    }
    sum = newSum;
  }
}
