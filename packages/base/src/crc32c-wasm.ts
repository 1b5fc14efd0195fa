import { compileFunction, Op, ValueType, varint } from './wasm-function.ts';

/** The function reads this many bytes in each step, with one table for each of them. */
export const blockBytes = 16;
const tableBytes = 1024;
const inputStart = blockBytes * tableBytes;
const inputBytesMax = 64 * 1024;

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
  step.push(Op.localGet, Local.position, Op.constant, blockBytes, Op.add, Op.localTee, Local.position);
  step.push(Op.localGet, Local.end, Op.lessThan, Op.branchIf, 0);
  return [Op.loop, ValueType.none, ...step, Op.end, Op.localGet, Local.crc];
}

/** Continues the inverted checksum `crc` with `bytes[start, end)`, whose length is a multiple of 16. */
export type BlockUpdate = (crc: number, bytes: Uint8Array, start: number, end: number) => number;

/**
 * Returns a function that is twice as fast as one in JavaScript, or undefined where WebAssembly is not available.
 * @param tables the 16 tables, one after the other.
 */
export function makeBlockUpdate(tables: Int32Array): BlockUpdate | undefined {
  const compiled = compileFunction(4, ValueType.i32, assemble());
  if (compiled === undefined) return undefined;
  const { memory, run } = compiled;
  new Int32Array(memory.buffer).set(tables);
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
