// Continues a CRC-32C with bytes of which only their own checksum and their length are known.

/** The polynomial 1. The highest bit has the lowest power. */
const one = 1 << 31;

/** Multiplies two polynomials modulo the polynomial of CRC-32C. */
function multiply(a: number, b: number): number {
  let product = 0;
  for (let rest = a | 0, term = b | 0; rest !== 0; rest <<= 1) {
    product ^= term & (rest >> 31);
    term = (term >>> 1) ^ (0x82f6_3b78 & -(term & 1));
  }
  return product;
}

/** Element `256 * n + digit` is the factor for `digit * 256^n` bytes. */
function makeFactors(): Int32Array {
  const all = new Int32Array(4 * 256);
  for (let place = 0, step = one >>> 8; place < 4; place++) {
    let factor = one;
    for (let digit = 0; digit < 256; digit++, factor = multiply(factor, step)) all[256 * place + digit] = factor;
    step = factor;
  }
  return all;
}

const factors = /* @__PURE__ */ makeFactors();

/** Returns the checksum of two byte strings in a row, from their checksums and the length of the second. */
export function joinCrc32c(first: number, second: number, secondLength: number): number {
  let crc = first;
  for (let rest = secondLength, at = 0; rest > 0; rest >>>= 8, at += 256)
    crc = multiply(crc, factors[at + (rest & 0xff)] as number);
  return (crc ^ second) >>> 0;
}
