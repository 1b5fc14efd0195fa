import { readUint32LE } from './little-endian.ts';
import { compileFunction, Op, ValueType, varint } from './wasm-function.ts';

/*
 * The checksum of a database page. CRC-32C would take five times as long, because JavaScript and WebAssembly cannot use
 * the processor's instruction for it.
 *
 * The page is a table of little-endian 32-bit words with 32 columns. Column `c` starts with the sum `c + 1`, and mixes
 * its words into that sum. The checksum starts with 0, and mixes in the sums of the columns. Each mix is reversible, so
 * a change within one word always changes the checksum.
 */
const columns = 32;
const rowBytes = 4 * columns;
const factor = 0x9e37_79b1;
const shift = 15;

/** Mixes a word into a sum. */
export function mixWord(sum: number, word: number): number {
  const product = Math.imul(sum ^ word, factor);
  return product ^ (product >>> shift);
}

/** The instructions for vectors of four words. */
const Vector = {
  load: [0xfd, 0x00, 4],
  store: [0xfd, 0x0b, 4],
  constant: [0xfd, 0x0c],
  xor: [0xfd, 0x51],
  shiftRight: [0xfd, 0xad, 0x01],
  multiply: [0xfd, 0xb5, 0x01],
} as const;

const Local = { position: 0, end: 1, factor: 3, sums: 4 } as const;
const vectors = columns / 4;

const vectorOf = (words: readonly number[]): number[] => [
  ...Vector.constant,
  ...words.flatMap((word) => [0, 8, 16, 24].map((bits) => (word >>> bits) & 0xff)),
];

/** Returns the code that sums the columns from `position` to `end`, and stores the sums at address 0. */
function assemble(): number[] {
  const before = [...vectorOf([factor, factor, factor, factor]), Op.localSet, Local.factor];
  const [row, after]: [number[], number[]] = [[], []];
  for (let i = 0; i < vectors; i++) {
    const [sum, offset] = [Local.sums + i, varint(16 * i)];
    before.push(...vectorOf([1, 2, 3, 4].map((column) => 4 * i + column)), Op.localSet, sum);
    row.push(Op.localGet, Local.position, ...Vector.load, ...offset, Op.localGet, sum, ...Vector.xor);
    row.push(Op.localGet, Local.factor, ...Vector.multiply, Op.localTee, sum);
    row.push(Op.localGet, sum, Op.constant, shift, ...Vector.shiftRight, ...Vector.xor, Op.localSet, sum);
    after.push(Op.constant, 0, Op.localGet, sum, ...Vector.store, ...offset);
  }
  row.push(Op.localGet, Local.position, Op.constant, ...varint(rowBytes), Op.add, Op.localTee, Local.position);
  row.push(Op.localGet, Local.end, Op.lessThan, Op.branchIf, 0);
  return [...before, Op.loop, ValueType.none, ...row, Op.end, ...after, Op.constant, 0];
}

/** Returns the checksum of `bytes[start, start + size)`. The size is a multiple of 128, up to 65536. */
export type PageChecksum = (bytes: Uint8Array, start: number, size: number) => number;

/** @internal Computes the same as {@link pageChecksum}, without WebAssembly. */
export const plainPageChecksum: PageChecksum = (bytes, start, size) => {
  let checksum = 0;
  for (let column = 0; column < columns; column++) {
    let sum = column + 1;
    for (let at = start + 4 * column; at < start + size; at += rowBytes) sum = mixWord(sum, readUint32LE(bytes, at));
    checksum = mixWord(checksum, sum);
  }
  return checksum >>> 0;
};

function compileChecksum(): PageChecksum | undefined {
  const compiled = compileFunction(1 + vectors, ValueType.vector, assemble());
  if (compiled === undefined) return undefined;
  const { memory, run } = compiled;
  const [input, sums] = [new Uint8Array(memory.buffer), new DataView(memory.buffer)];
  return (bytes, start, size) => {
    input.set(size === bytes.length ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset + start, size), rowBytes);
    run(rowBytes, rowBytes + size, 0);
    let checksum = 0;
    for (let at = 0; at < rowBytes; at += 4) checksum = mixWord(checksum, sums.getInt32(at, true));
    return checksum >>> 0;
  };
}

/** Computes the checksum of a database page. */
export const pageChecksum: PageChecksum = compileChecksum() ?? plainPageChecksum;
