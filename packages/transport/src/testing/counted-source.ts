import type { ByteSource } from '@quorate/base';

/** A source of zeros that records how it is used. */
export class CountedSource implements ByteSource {
  readonly length: number;
  readBytes = 0;
  /** The number of reads that only say that the reader still needs the rest. */
  emptyReads = 0;
  closes = 0;
  /** While it is set, reads return nothing. */
  loading: Promise<void> | undefined;

  constructor(length: number) {
    this.length = length;
  }

  read(bytesMax: number): Uint8Array {
    if (bytesMax === 0) this.emptyReads++;
    const count = this.loading === undefined ? bytesMax : 0;
    this.readBytes += count;
    return new Uint8Array(count);
  }

  reopen(): ByteSource {
    return new CountedSource(this.length);
  }

  whenLoaded(): Promise<void> | undefined {
    return this.loading;
  }

  close(): void {
    this.closes++;
  }
}
