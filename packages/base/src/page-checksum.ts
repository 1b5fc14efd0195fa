import { readUint32LE } from './little-endian.ts';
import { compileFunction, Op, ValueType, Vector, varint, type WasmFunction } from './wasm-function.ts';

/*
 * The checksum of a database page. CRC-32C would take longer, because JavaScript and WebAssembly cannot use
 * the processor's instruction for it.
 *
 * The page is a table of little-endian 32-bit words with 32 columns. Column `c` starts with the sum `c + 1`, and mixes
 * its words into that sum. The checksum starts with 0, and mixes in the sums of the columns. Each mix is reversible, so
 * a change within one word always changes the checksum.
 *
 * The checksum alone cannot tell some pairs of flipped bits from a single one. The parity of all bits tells them apart.
 */
const columns = 32;
const rowBytes = 4 * columns;
const factor = 0x9e37_79b1;
const shift = 15;
/** Its product with `factor` is 1 in 32 bits. */
const inverseFactor = 0x0e8b_2f51;

/** Mixes a word into a sum. */
export function mixWord(sum: number, word: number): number {
  const product = Math.imul(sum ^ word, factor);
  return product ^ (product >>> shift);
}

/** Returns `sum ^ word` for the result of {@link mixWord}. */
const unmix = (mixed: number): number => Math.imul(mixed ^ (mixed >>> shift) ^ (mixed >>> (2 * shift)), inverseFactor);

const Local = { position: 0, end: 1, wordFactor: 2, factor: 3, words: 4, xor: 5, sums: 6 } as const;
const inputBytesMax = 64 * 1024;
const vectors = columns / 4;

const vectorOf = (words: readonly number[]): number[] => [
  ...Vector.constant,
  ...words.flatMap((word) => [0, 8, 16, 24].map((bits) => (word >>> bits) & 0xff)),
];

/** Returns the code for the checksum from `position` to `end`. It leaves the xor of all vectors at address 0. */
function assemble(): number[] {
  const before = [...vectorOf([factor, factor, factor, factor]), Op.localSet, Local.factor];
  const [row, after]: [number[], number[]] = [[], []];
  for (let i = 0; i < vectors; i++) {
    const [sum, offset] = [Local.sums + i, varint(16 * i)];
    before.push(...vectorOf([1, 2, 3, 4].map((column) => 4 * i + column)), Op.localSet, sum);
    row.push(Op.localGet, Local.position, ...Vector.load, ...offset, Op.localTee, Local.words);
    row.push(Op.localGet, Local.xor, ...Vector.xor, Op.localSet, Local.xor);
    row.push(Op.localGet, Local.words, Op.localGet, sum, ...Vector.xor);
    row.push(Op.localGet, Local.factor, ...Vector.multiply, Op.localTee, sum);
    row.push(Op.localGet, sum, Op.constant, shift, ...Vector.shiftRight, ...Vector.xor, Op.localSet, sum);
    after.push(Op.constant, 0, Op.localGet, sum, ...Vector.store, ...offset);
  }
  row.push(Op.localGet, Local.position, Op.constant, ...varint(rowBytes), Op.add, Op.localTee, Local.position);
  row.push(Op.localGet, Local.end, Op.lessThan, Op.branchIf, 0);
  after.push(Op.constant, 0);
  for (let at = 0, product = Local.position; at < rowBytes; at += 4) {
    after.push(Op.constant, 0, Op.load, 2, at, Op.xor, Op.localGet, Local.wordFactor, Op.multiply);
    after.push(Op.localTee, product, Op.localGet, product, Op.constant, shift, Op.shiftRight, Op.xor);
  }
  after.push(Op.constant, 0, Op.localGet, Local.xor, ...Vector.store, 0);
  return [...before, Op.loop, ValueType.none, ...row, Op.end, ...after];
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

/** Returns the compiled function only if it agrees with the plain one. */
function compile(): WasmFunction | undefined {
  const compiled = compileFunction(3 + vectors, ValueType.vector, assemble());
  if (compiled === undefined) return undefined;
  const probe = new Uint8Array(compiled.memory.buffer, rowBytes, 2 * rowBytes);
  for (let i = 0; i < probe.length; i++) probe[i] = i;
  const checksum = compiled.run(rowBytes, rowBytes + probe.length, factor | 0) >>> 0;
  return checksum === plainPageChecksum(probe, 0, probe.length) ? compiled : undefined;
}

const { run, memory } = compile() ?? {};
const input = memory && new Uint8Array(memory.buffer, rowBytes, inputBytesMax);
/** @internal Tells whether the checksums use WebAssembly. */
export const isCompiled: boolean = run !== undefined;
const xorWords = memory && new Int32Array(memory.buffer, 0, 4);

/** The parity of the bits of a page. A checksum file of an earlier release has none. */
export const Parity = { unknown: 0, even: 1, odd: 2 } as const;

function parityOfWord(word: number): number {
  let bits = word;
  for (let width = 16; width > 0; width >>= 1) bits ^= bits >>> width;
  return Parity.even + (bits & 1);
}

/** @internal Computes the parity without WebAssembly. */
export const plainParity = (page: Uint8Array): number => parityOfWord(page.reduce((xor, byte) => xor ^ byte, 0));

const oneChecksum = new Uint32Array(1);

/** Stores the checksums of the pages in `bytes` from `target[first]` on. All pages are whole, and have this size.
 * @param parities gets their parities at the same indexes */
export function pageChecksums(
  bytes: Uint8Array,
  size: number,
  target: Uint32Array,
  first: number,
  parities?: Uint8Array,
): void {
  const pieceBytes = inputBytesMax - (inputBytesMax % size);
  for (let at = 0, page = first; at < bytes.length; at += size, page++) {
    const offset = at % pieceBytes;
    if (offset === 0) input?.set(bytes.length <= pieceBytes ? bytes : bytes.subarray(at, at + pieceBytes));
    target[page] = run?.(rowBytes + offset, rowBytes + offset + size, factor | 0) ?? plainPageChecksum(bytes, at, size);
    if (parities === undefined) continue;
    const xor =
      xorWords && (xorWords[0] as number) ^ (xorWords[1] as number) ^ (xorWords[2] as number) ^ (xorWords[3] as number);
    parities[page] = xor === undefined ? plainParity(bytes.subarray(at, at + size)) : parityOfWord(xor);
  }
}

/** Computes the checksum of a database page. */
export const pageChecksum: PageChecksum = (bytes, start, size) => {
  pageChecksums(size === bytes.length ? bytes : bytes.subarray(start, start + size), size, oneChecksum, 0);
  return oneChecksum[0] as number;
};

/**
 * Flips the one bit with which a page has this checksum. The mixes are reversible, so the checksum determines each word
 * if all other words are right. Other damage looks like one bit in one of 260,000 pages of 4 KiB.
 *
 * The parity excludes two flipped bits. Without it, one bit in six is ambiguous: two other bits of its column give
 * the same checksum.
 * @param onAmbiguous with this callback, an ambiguous bit is flipped too
 * @returns false if the parity shows no flipped bit, or if no bit or several bits fit
 */
export function flipBack(page: Uint8Array, checksum: number, parity: number, onAmbiguous?: () => void): boolean {
  if (parity === plainParity(page) || page.every((byte) => byte === 0)) return false;
  const wordsOf = (column: number) =>
    Array.from({ length: page.length / rowBytes }, (_, row) => readUint32LE(page, row * rowBytes + 4 * column));
  const table = Array.from({ length: columns }, (_, column) => wordsOf(column));
  const sums = table.map((words, column) => words.reduce(mixWord, column + 1));
  const wanted = replacementsOf(sums, 0, checksum);
  const [found, other] = table.flatMap((words, column) =>
    fittingBits(words, column + 1, wanted[column] as number).map((bit) => ({ words, column, bit })),
  );
  if (found === undefined || other !== undefined) return false;
  const { words, column, bit } = found;
  if (parity === Parity.unknown && hasFittingPair(words, column + 1, wanted[column] as number)) {
    if (onAmbiguous === undefined) return false;
    onAmbiguous();
  }
  const at = (bit >>> 5) * rowBytes + 4 * column + ((bit & 31) >>> 3);
  page[at] = (page[at] as number) ^ (1 << (bit & 7));
  return true;
}

/** Returns each bit whose flip makes the words mix from `first` to `last`, as 32 times its row plus its place. */
function fittingBits(words: readonly number[], first: number, last: number): number[] {
  const bits: number[] = [];
  for (const [row, word] of replacementsOf(words, first, last).entries()) {
    const change = word ^ (words[row] as number);
    if (change !== 0 && (change & (change - 1)) === 0) bits.push(32 * row + 31 - Math.clz32(change));
  }
  return bits;
}

/** Tells whether the flips of any two bits make the words mix from `first` to `last`. */
function hasFittingPair(words: readonly number[], first: number, last: number): boolean {
  return words.some((word, row) => {
    for (let place = 0; place < 32; place++)
      if (fittingBits(words.with(row, word ^ (1 << place)), first, last).length > 0) return true;
    return false;
  });
}

/** Returns for each word the value that it alone would need, so that the words mix from `first` to `last`. */
function replacementsOf(words: readonly number[], first: number, last: number): number[] {
  const result: number[] = [];
  let sum = first;
  for (const word of words) {
    result.push(sum);
    sum = mixWord(sum, word);
  }
  for (let i = words.length - 1, after = last; i >= 0; i--) {
    const mixed = unmix(after);
    result[i] = mixed ^ (result[i] as number);
    after = mixed ^ (words[i] as number);
  }
  return result;
}
