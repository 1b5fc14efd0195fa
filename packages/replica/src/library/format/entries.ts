import { allocate } from '@quorate/api';
import { readUint64BE, writeUint32BE, writeUint64BE } from '@quorate/base';
import { type Entry, EntryType } from '@quorate/raft';
import type { EntryEncoder } from '../../loop/proposer.ts';
import { ItemTag, itemHeaderBytes, readItem } from './items.ts';

/**
 * The kinds of normal entries. All numbers are big-endian.
 *
 *     | 1: kind | 8: request id | request |
 *
 *     openSession   JSON
 *     commands      | 8: session | 8: sequence | 8: acknowledged | items |
 *     flush         nothing, or one byte if the nodes compare their states after it
 *     version       JSON: the version of the machine from here on. Preview builds of the library stop at it
 *
 * A JSON item with a {@link CommandKey} belongs to the command after it.
 */
export const EntryKind = { openSession: 1, commands: 2, flush: 3, version: 4 } as const;

export const entryHeaderBytes = 9;
export const batchHeaderBytes = 24;

export const entryEncoder: EntryEncoder<never> = {
  encode(kind, request, idHigh, idLow) {
    const data = allocate(entryHeaderBytes + request.length);
    data[0] = kind;
    writeUint32BE(idHigh, data, 1);
    writeUint32BE(idLow, data, 5);
    data.set(request, entryHeaderBytes);
    return data;
  },
};

/** The digest tells a repeated command from another command. Earlier builds neither write nor read the digest. */
export type CommandKey = readonly [clientId: string, sequence: number, digest?: number];

export interface OpenSession {
  readonly member: string;
  /** A random text that identifies the process. */
  readonly nonce: string;
  /**
   * The member's previous session, or 0. The request is ignored if it has another one, so that a late copy cannot end a
   * newer session.
   */
  readonly replaces: number;
  /** The first session of a cluster tells the digest of its initial state, and the version of its machine. */
  readonly initial?: number | undefined;
  readonly version?: number | undefined;
}

export interface BatchHeader {
  readonly session: number;
  /** Counts the batches of the session from 1. */
  readonly sequence: number;
  /** The sender has the results up to this batch. */
  readonly acknowledged: number;
}

export function writeBatchHeader({ session, sequence, acknowledged }: BatchHeader, request: Uint8Array): void {
  writeUint64BE(session, request, 0);
  writeUint64BE(sequence, request, 8);
  writeUint64BE(acknowledged, request, 16);
}

export function readBatchHeader(data: Uint8Array): BatchHeader {
  return {
    session: readUint64BE(data, entryHeaderBytes),
    sequence: readUint64BE(data, entryHeaderBytes + 8),
    acknowledged: readUint64BE(data, entryHeaderBytes + 16),
  };
}

/** Counts the commands in these entries. A batch that its node has sent twice counts twice. */
export function countCommands(entries: readonly Entry[]): number {
  let count = 0;
  for (const { type, data } of entries) {
    if (type !== EntryType.Normal || data[0] !== EntryKind.commands) continue;
    for (let offset = entryHeaderBytes + batchHeaderBytes; offset < data.length;) {
      const { tag, bytes } = readItem(data, offset);
      if (tag !== ItemTag.json) count++;
      offset += itemHeaderBytes + bytes.length;
    }
  }
  return count;
}
