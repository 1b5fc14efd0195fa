import { type BlockUpdate, blockBytes, makeBlockUpdate } from './crc32c-wasm.ts';

interface Prepared {
  /**
   * The tables for CRC-32C (Castagnoli, reflected polynomial 0x82F63B78; RFC 3720 B.4), stored one after the other.
   * Table `n` contains the checksums of one byte with `n` zero bytes after it.
   */
  readonly tables: Int32Array;
  readonly updateBlocks: BlockUpdate | undefined;
}

/** The first checksum sets this, because most short programs need none. */
let prepared: Prepared | undefined;

function prepare(): Prepared {
  const tables = makeTables();
  return { tables, updateBlocks: ifRight(makeBlockUpdate(tables)) };
}

/** Shorter input is faster without the call. */
const updateBytesMin = 256;

/** With wrong checksums, a member would take an intact log for a damaged one. So code with a wrong answer is unused. */
function ifRight(update: BlockUpdate | undefined): BlockUpdate | undefined {
  const probe = new Uint8Array(1024).map((_, i) => i);
  return update !== undefined && ~update(-1, probe, 0, probe.length) >>> 0 === 0x2cdf_6e8f ? update : undefined;
}

function makeTables(): Int32Array {
  const all = new Int32Array(blockBytes * 256);
  for (let i = 0; i < 256; i++) {
    let crc = i;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
    all[i] = crc;
  }
  for (let slice = 1; slice < blockBytes; slice++) {
    for (let i = 0; i < 256; i++) {
      const previous = all[(slice - 1) * 256 + i] as number;
      all[slice * 256 + i] = (previous >>> 8) ^ (all[previous & 0xff] as number);
    }
  }
  return all;
}

/**
 * Continues the checksum `previous` with `bytes[start, end)`. A value of 0 starts a new checksum.
 * @returns an unsigned 32-bit number.
 */
export function crc32c(previous: number, bytes: Uint8Array, start = 0, end: number = bytes.length): number {
  prepared ??= prepare();
  const { tables: t, updateBlocks } = prepared;
  let crc = ~previous;
  let i = start;
  if (updateBlocks !== undefined && end - start >= updateBytesMin) {
    i = end - ((end - start) % blockBytes);
    crc = updateBlocks(crc, bytes, start, i);
  }
  for (const last = end - 8; i <= last; i += 8) {
    const low =
      crc ^
      ((bytes[i] as number) |
        ((bytes[i + 1] as number) << 8) |
        ((bytes[i + 2] as number) << 16) |
        ((bytes[i + 3] as number) << 24));
    crc =
      (t[0x700 + (low & 0xff)] as number) ^
      (t[0x600 + ((low >>> 8) & 0xff)] as number) ^
      (t[0x500 + ((low >>> 16) & 0xff)] as number) ^
      (t[0x400 + (low >>> 24)] as number) ^
      (t[0x300 + (bytes[i + 4] as number)] as number) ^
      (t[0x200 + (bytes[i + 5] as number)] as number) ^
      (t[0x100 + (bytes[i + 6] as number)] as number) ^
      (t[bytes[i + 7] as number] as number);
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ (t[(crc ^ (bytes[i] as number)) & 0xff] as number);
  return ~crc >>> 0;
}
