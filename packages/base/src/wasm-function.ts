/** The parts of the WebAssembly API that this file uses. TypeScript declares the API only for browsers. */
interface WebAssemblyApi {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: WasmFunction };
}

/** A function on 32-bit numbers, with a memory of 128 KiB. */
export interface WasmFunction {
  readonly memory: { readonly buffer: ArrayBuffer };
  readonly run: (first: number, second: number, third: number) => number;
}

/** The instructions that the checksums use. */
export const Op = {
  loop: 0x03,
  if: 0x04,
  end: 0x0b,
  branchIf: 0x0d,
  localGet: 0x20,
  localSet: 0x21,
  localTee: 0x22,
  load: 0x28,
  store: 0x36,
  constant: 0x41,
  lessThan: 0x49,
  add: 0x6a,
  subtract: 0x6b,
  multiply: 0x6c,
  and: 0x71,
  xor: 0x73,
  shiftLeft: 0x74,
  shiftRight: 0x76,
} as const;

/** The instructions for vectors of four words. */
export const Vector = {
  load: [0xfd, 0x00, 4],
  store: [0xfd, 0x0b, 4],
  constant: [0xfd, 0x0c],
  xor: [0xfd, 0x51],
  shiftRight: [0xfd, 0xad, 0x01],
  multiply: [0xfd, 0xb5, 0x01],
} as const;

export const ValueType = { i32: 0x7f, vector: 0x7b, none: 0x40 } as const;

const memoryPages = 2;

export function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}

function section(id: number, content: readonly number[]): number[] {
  return [id, ...varint(content.length), ...content];
}

function exported(name: string, kind: number): number[] {
  return [name.length, ...Array.from(name, (character) => character.charCodeAt(0)), kind, 0];
}

/**
 * Compiles a function. Its local variables follow its three parameters.
 * @returns undefined where WebAssembly or one of the instructions is not available
 */
export function compileFunction(locals: number, localType: number, code: readonly number[]): WasmFunction | undefined {
  const api = (globalThis as { WebAssembly?: unknown }).WebAssembly as WebAssemblyApi | undefined;
  if (api === undefined) return undefined;
  const { i32 } = ValueType;
  const body = [1, locals, localType, ...code, Op.end];
  const bytes = Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...section(1, [1, 0x60, 3, i32, i32, i32, 1, i32]),
    ...section(3, [1, 0]),
    ...section(5, [1, 1, memoryPages, memoryPages]),
    ...section(7, [2, ...exported('memory', 2), ...exported('run', 0)]),
    ...section(10, [1, ...varint(body.length), ...body]),
  ]);
  try {
    return new api.Instance(new api.Module(bytes)).exports;
  } catch {
    // The process may not get the address space, for example because of `ulimit -v`.
    return undefined;
  }
}
