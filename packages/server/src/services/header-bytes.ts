import { varintLength } from '@quorate/api';
import { type HeaderWriter, headerBytesMax, makeHeaderWriter } from '@quorate/state-machine';

/** Writes response headers on hot paths. The ids are encoded once; the revision and the term are written each time. */
export class HeaderBytes {
  private readonly writeHeader: HeaderWriter;
  private readonly scratch = new Uint8Array(headerBytesMax);

  /** @param raftTerm returns the term of the last applied entry; called for each header. */
  constructor(clusterId: bigint, memberId: bigint, raftTerm: () => number) {
    this.writeHeader = makeHeaderWriter(clusterId, memberId, raftTerm);
  }

  /** Writes the header without its tag and length. */
  get writer(): HeaderWriter {
    return this.writeHeader;
  }

  /**
   * Writes the header as field 1 of a response, including its tag and length; at most 46 bytes.
   * @returns the position after it.
   */
  writeField(revision: number, target: Uint8Array, position: number): number {
    // The length takes one byte because a header is always shorter than 128 bytes.
    const end = this.writeHeader(revision, target, position + 2);
    target[position] = 0x0a;
    target[position + 1] = end - position - 2;
    return end;
  }

  /** Returns a copy of the encoded header without its tag and length. */
  encode(revision: number): Uint8Array {
    return this.scratch.slice(0, this.writeHeader(revision, this.scratch, 0));
  }
}

/** Returns the size of a length-delimited field with a one-byte tag. */
export function fieldLength(length: number): number {
  return 1 + varintLength(length) + length;
}
