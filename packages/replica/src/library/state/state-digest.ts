import { crc32c } from '@quorate/base';

/** The content of these objects is not in their properties. */
const textTypes = [RegExp, Error, Number, String, Boolean, BigInt];

/** Spreads each bit of two numbers over the result. The order of the two matters. */
function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ (a >>> 15), 0x85eb_ca6b) + b;
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return hash ^ (hash >>> 16);
}

function hashText(seed: number, text: string): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x0100_0193);
  return mix(hash, text.length);
}

/**
 * Returns a hash that does not depend on the order of properties, or of the entries of a `Map` or a `Set`.
 * @param known the hashes of the objects so far, because some codecs keep cycles and shared objects
 */
function hashValue(value: unknown, known: Map<object, number>): number {
  if (typeof value === 'string') return hashText(1, value);
  if (typeof value === 'number' && (value | 0) === value) return mix(2, value);
  if (typeof value !== 'object' || value === null) return hashText(3, String(value));
  if (value instanceof Date) return hashText(4, String(value.getTime()));
  if (textTypes.some((type) => value instanceof type)) return hashText(10, String(value));
  if (value instanceof ArrayBuffer) return mix(5, crc32c(0, new Uint8Array(value)));
  if (ArrayBuffer.isView(value))
    return mix(5, crc32c(0, new Uint8Array(value.buffer, value.byteOffset, value.byteLength)));
  let hash = known.get(value);
  if (hash !== undefined) return hash;
  hash = 6;
  known.set(value, hash);
  if (Array.isArray(value)) for (const item of value) hash = mix(hash, hashValue(item, known));
  else if (value instanceof Set) for (const item of value) hash = (hash + mix(7, hashValue(item, known))) | 0;
  else {
    const entries = value instanceof Map ? value : Object.entries(value);
    for (const [key, item] of entries) hash = (hash + mix(hashValue(key, known), hashValue(item, known))) | 0;
  }
  hash = mix(hash, 8);
  known.set(value, hash);
  return hash;
}

const transparentPrototypes: readonly unknown[] = [Object.prototype, Array.prototype, Map.prototype, Set.prototype];

/**
 * Returns a number that is equal for equal commands, whose bytes may differ, for example by the order of properties.
 * The bytes decide only if the command has class instances, because those may hide their content. The number is stored.
 */
export function commandDigest(command: unknown, bytes: Uint8Array): number {
  const objects = new Map<object, number>();
  const hash = hashValue(command, objects);
  const isTransparent = objects.keys().every((object) => transparentPrototypes.includes(Object.getPrototypeOf(object)));
  return (isTransparent ? hash : crc32c(0, bytes)) >>> 0;
}

/**
 * Sums the hashes of the values of a snapshot. Equal states may have other bytes, and records in another order, after a
 * restore.
 */
export class StateDigest {
  value = 0;

  add(value: unknown): void {
    this.value = (this.value + mix(9, hashValue(value, new Map()))) >>> 0;
  }
}
