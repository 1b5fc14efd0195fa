import { ByteQueue } from '@quorate/base';

const quote = 0x22;
const backslash = 0x5c;

function isSpace(byte: number): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}

/** Returns true for `{` and `[`. */
function opens(byte: number): boolean {
  return byte === 0x7b || byte === 0x5b;
}

/** Returns true for `}` and `]`. */
function closes(byte: number): boolean {
  return byte === 0x7d || byte === 0x5d;
}

export interface SplitValues {
  readonly values: readonly Uint8Array[];
  /** The stream has a value that is not an object or is over the limit. Nothing after `values` can be read. */
  readonly isInvalid: boolean;
}

/**
 * Splits a stream of bytes into JSON objects. It returns an object after its last brace, and leaves errors inside it to
 * the parser. It reads every byte once, however small the chunks are.
 */
export class ValueSplitter {
  private readonly valueBytesMax: number;
  private readonly incomplete = new ByteQueue();
  /** The size of the incomplete object. */
  bytes = 0;
  private depth = 0;
  private inString = false;
  private escaped = false;

  constructor(valueBytesMax: number) {
    this.valueBytesMax = valueBytesMax;
  }

  /** Returns the objects that this chunk completes. They may be views of the chunk. */
  push(chunk: Uint8Array): SplitValues {
    const values: Uint8Array[] = [];
    let start = 0;
    for (let i = 0; i < chunk.length; i++) {
      const byte = chunk[i] as number;
      if (this.depth === 0) {
        start = i;
        if (isSpace(byte)) continue;
        if (byte !== 0x7b) return { values, isInvalid: true };
        this.depth = 1;
      } else if (this.scan(byte)) {
        values.push(this.finish(chunk.subarray(start, i + 1)));
      }
    }
    if (this.depth > 0) {
      this.incomplete.append(chunk, start, chunk.length);
      this.bytes += chunk.length - start;
    }
    const isInvalid = this.bytes > this.valueBytesMax;
    if (isInvalid) this.incomplete.clear();
    return { values, isInvalid };
  }

  /** Reads one byte inside an object. Returns true if it is the last byte of the object. */
  private scan(byte: number): boolean {
    if (this.inString) {
      if (this.escaped) this.escaped = false;
      else if (byte === backslash) this.escaped = true;
      else if (byte === quote) this.inString = false;
      return false;
    }
    if (byte === quote) this.inString = true;
    else if (opens(byte)) this.depth++;
    else if (closes(byte)) this.depth--;
    return this.depth === 0;
  }

  private finish(last: Uint8Array): Uint8Array {
    this.bytes = 0;
    if (this.incomplete.length === 0) return last;
    this.incomplete.append(last, 0, last.length);
    return this.incomplete.take();
  }
}
