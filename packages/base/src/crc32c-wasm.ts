import { compileFunction, Op, ValueType, Vector, varint } from './wasm-function.ts';

/** The function reads this many bytes in each step, with one table for each of them. */
export const blockBytes = 16;
const tableBytes = 1024;
/*
 * The polynomial of CRC-32C divides x^209 + x^144 + x^54 + x^39 + x^14 + 1, and so also its 16th power. So the checksum
 * stays the same if a byte is cleared, and is added to the five bytes at these distances after it. That folds a long
 * input into its tail with vector instructions, and only the tail needs the tables.
 *
 *     | tables | zeros | head | zeros | tail |
 */
const distances = [144, 54, 39, 14, 0].map((exponent) => 2 * (209 - exponent));
const tailBytes = 432;
const inputStart = blockBytes * tableBytes + tailBytes;
const inputBytesMax = 16 * 1024;

/** The numbers of the parameters and local variables. Four variables contain the 16 bytes of a step. */
const Local = { crc: 0, position: 1, end: 2, word: 3 } as const;

/** Looks up byte `index` of the 16 bytes. Its table is the one for the number of bytes that follow it. */
function lookUp(index: number): number[] {
  const byte = index & 3;
  // The byte times 4, the size of a table's element.
  const shift = byte === 0 ? [Op.constant, 2, Op.shiftLeft] : [Op.constant, byte * 8 - 2, Op.shiftRight];
  const address = [Op.localGet, Local.word + (index >>> 2), ...shift, Op.constant, ...varint(0xff * 4), Op.and];
  return [...address, Op.load, 2, ...varint((blockBytes - 1 - index) * tableBytes)];
}

const plus = (local: number, bytes: number) => [
  Op.localGet,
  local,
  Op.constant,
  ...varint(Math.abs(bytes)),
  bytes < 0 ? Op.subtract : Op.add,
];

/** Repeats the code for each block, while the local variable is below the limit. */
const forBlocks = (local: number, limit: readonly number[], code: readonly number[]) => [
  ...[Op.loop, ValueType.none, ...code, ...plus(local, blockBytes), Op.localTee, local],
  ...[...limit, Op.lessThan, Op.branchIf, 0, Op.end],
];

/** Returns the code that folds the input, and makes its tail the new input. */
function assembleFold(): number[] {
  const { crc, position, end, word: at } = Local;
  const load = (offset: number) => [Op.localGet, at, ...Vector.load, ...varint(offset)];
  const store = (offset: number, value: number[]) => [Op.localGet, at, ...value, ...Vector.store, ...varint(offset)];
  // Offsets cannot be negative, so `at` lags behind by the length of the tail.
  const sum = [...load(tailBytes), ...distances.flatMap((distance) => [...load(tailBytes - distance), ...Vector.xor])];
  const zero = [...Vector.constant, ...new Array(blockBytes).fill(0)];
  return [
    ...[Op.localGet, position, Op.localGet, position, Op.load, 2, 0, Op.localGet, crc, Op.xor, Op.store, 2, 0],
    ...[Op.constant, 0, Op.localSet, crc, ...plus(position, -tailBytes), Op.localSet, at],
    ...forBlocks(at, plus(end, -2 * tailBytes), store(tailBytes, sum)),
    ...forBlocks(at, plus(end, -tailBytes), [...store(2 * tailBytes, sum), ...store(tailBytes, zero)]),
    ...[Op.localGet, end, Op.localSet, position, ...plus(end, tailBytes), Op.localSet, end],
  ];
}

/** Returns the code that continues the inverted checksum with the memory from `position` to `end`. */
function assemble(): number[] {
  const step: number[] = [];
  for (let word = 0; word < 4; word++) {
    step.push(Op.localGet, Local.position, Op.load, 2, word * 4);
    if (word === 0) step.push(Op.localGet, Local.crc, Op.xor);
    step.push(Op.localSet, Local.word + word);
  }
  for (let i = 0; i < blockBytes; i++) step.push(...lookUp(i), ...(i === 0 ? [] : [Op.xor]));
  step.push(Op.localSet, Local.crc);
  const isLong = [...plus(Local.position, 2 * tailBytes), Op.localGet, Local.end, Op.lessThan];
  const fold = [...isLong, Op.if, ValueType.none, ...assembleFold(), Op.end];
  return [...fold, ...forBlocks(Local.position, [Op.localGet, Local.end], step), Op.localGet, Local.crc];
}

/** Continues the inverted checksum `crc` with `bytes[start, end)`, whose length is a multiple of 16. */
export type BlockUpdate = (crc: number, bytes: Uint8Array, start: number, end: number) => number;

/**
 * Returns a function that is faster than one in JavaScript, or undefined where WebAssembly is not available.
 * @param tables the 16 tables, one after the other.
 */
export function makeBlockUpdate(tables: Int32Array): BlockUpdate | undefined {
  const compiled = compileFunction(4, ValueType.i32, assemble());
  if (compiled === undefined) return undefined;
  const { memory, run } = compiled;
  // The memory of WebAssembly is little-endian on every processor.
  const words = new DataView(memory.buffer);
  for (let i = 0; i < tables.length; i++) words.setInt32(4 * i, tables[i] as number, true);
  const input = new Uint8Array(memory.buffer, inputStart, inputBytesMax);
  return (previous, bytes, start, end) => {
    let crc = previous;
    for (let position = start; position < end; position += inputBytesMax) {
      const length = Math.min(end - position, inputBytesMax);
      input.set(bytes.subarray(position, position + length));
      crc = run(crc, inputStart, inputStart + length);
    }
    return crc;
  };
}
