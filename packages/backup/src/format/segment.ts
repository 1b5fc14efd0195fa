/*
 * A segment. Lengths and the checksum have 4 bytes, big-endian.
 *
 *     "quorate-changes 1\n" | header in JSON, "\n" | content | CRC-32C of all that
 *
 *     content, a file of age if the backup is encrypted:
 *     | length | block, compressed by deflate | length | block | …
 */
import {
  CodedError,
  concatBytes,
  crc32c,
  latin1FromBytes,
  latin1ToBytes,
  readUint32BE,
  writeUint32BE,
} from '@quorate/base';
import type { BackupStore } from '../backup-store.ts';
import { damaged } from '../errors.ts';
import { joinChunks } from '../join-chunks.ts';
import type { SegmentFile } from './names.ts';
import type { UsersSpan } from './users.ts';

const version = 1;
const headerBytesMax = 4096;
const headerPattern = /^quorate-changes (\d+)\n(.*)\n/;

/** The end of a history, with what tells it from other histories that have the same revisions. */
export interface Position {
  readonly revision: number;
  /** The sum of the checksums of all changes of the timeline. */
  readonly sum: number;
  /** The same sum for the last revision alone. It is missing if the job has not seen that revision. */
  readonly lastSum?: number | undefined;
  readonly raftTerm: number;
  /**
   * The raft index has exceeded the revision by at least this. An entry adds at most one revision, so only a restore
   * lowers it.
   */
  readonly indexLead?: number | undefined;
}

export interface SegmentHeader {
  /** A file is valid only under its own name. */
  readonly name: string;
  /** Identifies the public keys. It is empty without encryption. */
  readonly keys: string;
  readonly sumBefore: number;
  readonly end: Position;
  /** The last span of the job. Earlier releases neither write nor read it. */
  readonly users?: UsersSpan | undefined;
}

function uint32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  writeUint32BE(value, bytes, 0);
  return bytes;
}

export const joinBlocks = (blocks: readonly Uint8Array[]): Uint8Array =>
  concatBytes(blocks.flatMap((block) => [uint32(block.length), block]));

export function* splitBlocks(content: Uint8Array): Generator<Uint8Array> {
  for (let position = 0; position < content.length;) {
    const start = position + 4;
    position = start + readUint32BE(content, position);
    yield content.subarray(start, position);
  }
}

export function encodeSegment(header: SegmentHeader, content: Uint8Array): Uint8Array {
  const head = latin1ToBytes(`quorate-changes ${version}\n${JSON.stringify(header)}\n`);
  return concatBytes([head, content, uint32(crc32c(crc32c(0, head), content))]);
}

/**
 * Reads and checks a segment, which needs no key. @throws CodedError backup/damaged, backup/version, and those of the
 * store
 */
export async function loadSegment(
  store: BackupStore,
  { name }: SegmentFile,
): Promise<{ readonly header: SegmentHeader; readonly content: Uint8Array }> {
  const bytes = await joinChunks(store.read(name));
  const end = bytes.length - 4;
  if (end < 0 || crc32c(0, bytes, 0, end) !== readUint32BE(bytes, end)) throw damaged(name, 'its checksum is wrong');
  const [head, found, json = ''] = headerPattern.exec(latin1FromBytes(bytes, 0, Math.min(end, headerBytesMax))) ?? [];
  if (head === undefined) throw damaged(name, 'it is no segment');
  if (Number(found) !== version) {
    throw new CodedError('backup/version', `${name} has version ${found} of the format; use a newer release`);
  }
  const header = JSON.parse(json) as SegmentHeader;
  if (header.name !== name) throw damaged(name, 'it has the content of another segment');
  return { header, content: bytes.subarray(head.length, end) };
}
