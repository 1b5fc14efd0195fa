/** The parts of the WebAssembly API that this file uses. TypeScript declares the API only for browsers. */
interface WebAssemblyApi {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (
    module: object,
  ) => {
    readonly exports: {
      readonly memory: { readonly buffer: ArrayBuffer };
      /** Continues the inverted checksum with the memory from `start` to `end`, a positive multiple of 16 bytes. */
      update(crc: number, start: number, end: number): number;
    };
  };
}

/** The function reads this many bytes in each step, with one table for each of them. */
export const blockBytes = 16;
const tableBytes = 1024;
const inputStart = blockBytes * tableBytes;
const inputBytesMax = 64 * 1024;
const memoryPages = 2;

/** The instructions that the function uses. */
const Op = {
  loop: 0x03,
  end: 0x0b,
  branchIf: 0x0d,
  localGet: 0x20,
  localSet: 0x21,
  localTee: 0x22,
  load: 0x28,
  constant: 0x41,
  lessThan: 0x49,
  add: 0x6a,
  and: 0x71,
  xor: 0x73,
  shiftLeft: 0x74,
  shiftRight: 0x76,
} as const;

const i32 = 0x7f;
/** The numbers of the parameters and local variables. Four variables contain the 16 bytes of a step. */
const Local = { crc: 0, position: 1, end: 2, word: 3 } as const;

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}

function section(id: number, content: readonly number[]): number[] {
  return [id, ...varint(content.length), ...content];
}

function exported(name: string, kind: number): number[] {
  return [name.length, ...Array.from(name, (character) => character.charCodeAt(0)), kind, 0];
}

/** Looks up byte `index` of the 16 bytes. Its table is the one for the number of bytes that follow it. */
function lookUp(index: number): number[] {
  const byte = index & 3;
  // The byte times 4, the size of a table's element.
  const shift = byte === 0 ? [Op.constant, 2, Op.shiftLeft] : [Op.constant, byte * 8 - 2, Op.shiftRight];
  const address = [Op.localGet, Local.word + (index >>> 2), ...shift, Op.constant, ...varint(0xff * 4), Op.and];
  return [...address, Op.load, 2, ...varint((blockBytes - 1 - index) * tableBytes)];
}

/** Assembles the module, whose only function reads 16 bytes in each step. */
function assemble(): Uint8Array {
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
  const noResult = 0x40;
  const body = [1, 4, i32, Op.loop, noResult, ...step, Op.end, Op.localGet, Local.crc, Op.end];
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...section(1, [1, 0x60, 3, i32, i32, i32, 1, i32]),
    ...section(3, [1, 0]),
    ...section(5, [1, 1, memoryPages, memoryPages]),
    ...section(7, [2, ...exported('memory', 2), ...exported('update', 0)]),
    ...section(10, [1, ...varint(body.length), ...body]),
  ]);
}

/** Continues the inverted checksum `crc` with `bytes[start, end)`, whose length is a multiple of 16. */
export type BlockUpdate = (crc: number, bytes: Uint8Array, start: number, end: number) => number;

/**
 * Returns a function that is twice as fast as one in JavaScript, or undefined where WebAssembly is not available.
 * @param tables the 16 tables, one after the other.
 */
export function makeBlockUpdate(tables: Int32Array): BlockUpdate | undefined {
  const api = (globalThis as { WebAssembly?: WebAssemblyApi }).WebAssembly;
  if (api === undefined) return undefined;
  try {
    const { memory, update } = new api.Instance(new api.Module(assemble())).exports;
    new Int32Array(memory.buffer).set(tables);
    const input = new Uint8Array(memory.buffer, inputStart, inputBytesMax);
    return (previous, bytes, start, end) => {
      let crc = previous;
      for (let position = start; position < end; position += inputBytesMax) {
        const length = Math.min(end - position, inputBytesMax);
        input.set(bytes.subarray(position, position + length));
        crc = update(crc, inputStart, inputStart + length);
      }
      return crc;
    };
  } catch {
    // The process may not get the address space, for example because of `ulimit -v`.
    return undefined;
  }
}
