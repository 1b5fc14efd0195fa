import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { text } from '../keys/codecs.ts';
import { entryOf, type KeyValue, KeyValueReader } from '../keys/key-value.ts';

/** Keeps the entries of a mirror in a form that no reader can change for another. */
export interface MirroredValues<Value> {
  /** Converts the events of the mirror's watch. */
  readonly reader: KeyValueReader<unknown>;
  /** Returns the entry that a reader gets. */
  readonly read: (kept: KeyValue<unknown>) => KeyValue<Value>;
}

/** The bytes of a value that each reader decodes by itself. A string needs less memory than a Uint8Array. */
class EncodedValue {
  readonly latin1: string;

  constructor(bytes: Uint8Array) {
    this.latin1 = latin1FromBytes(bytes);
  }
}

/** Readers share a value only if it is frozen. */
export function mirroredValues<Value>(reader: KeyValueReader<Value>, copiesValues: boolean): MirroredValues<Value> {
  const { namespace, codec } = reader;
  const decode = (bytes: Uint8Array): unknown => {
    try {
      const value = copiesValues ? undefined : codec.decode(bytes);
      if (!copiesValues && freezeDeeply(value)) return value;
    } catch {
      // Each reader gets the error.
    }
    return new EncodedValue(bytes);
  };
  const read = (kept: KeyValue<unknown>): KeyValue<Value> => {
    const { key, keyBytes } = kept;
    // Invalid text throws when its value is read.
    const encoded = codec !== text && kept.value instanceof EncodedValue ? kept.value : undefined;
    if (!copiesValues && encoded === undefined && keyBytes === undefined) return Object.freeze(kept) as KeyValue<Value>;
    return entryOf({ key, ...(keyBytes && { keyBytes: keyBytes.slice() }) }, kept, () =>
      encoded === undefined ? (kept.value as Value) : codec.decode(latin1ToBytes(encoded.latin1)),
    );
  };
  return {
    read,
    reader: codec === text ? reader : new KeyValueReader(namespace, { encode: () => new Uint8Array(), decode }),
  };
}

/** Freezing does not stop these methods. */
const mutatorsOf = new Map<unknown, readonly string[]>([
  [Date.prototype, Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith('set'))],
  [Map.prototype, ['set', 'delete', 'clear', 'getOrInsert', 'getOrInsertComputed']],
  [Set.prototype, ['add', 'delete', 'clear']],
]);

function rejectChange(): never {
  throw new TypeError('the values of a mirror are frozen; pass copyValues: true to change them');
}

/** Freezes a value, unless it contains bytes or an instance of an unknown class, which freezing would not protect. */
function freezeDeeply(value: unknown): boolean {
  const isObject = (part: unknown): part is object => typeof part === 'object' && part !== null;
  const parts = new Set([value].filter(isObject));
  // The loop also visits the parts that it adds, so that no depth overflows the stack.
  for (const part of parts) {
    const prototype: unknown = Object.getPrototypeOf(part);
    const isKnown = Array.isArray(part) || prototype === null || mutatorsOf.has(prototype);
    if (!isKnown && Object.getPrototypeOf(prototype) !== null) return false;
    const items: Iterable<unknown> = part instanceof Map || part instanceof Set ? part : Object.values(part);
    for (const inner of items) if (isObject(inner)) parts.add(inner);
  }
  for (const part of parts) {
    if (Object.isFrozen(part)) continue;
    for (const name of mutatorsOf.get(Object.getPrototypeOf(part)) ?? [])
      Object.defineProperty(part, name, { value: rejectChange });
    Object.freeze(part);
  }
  return true;
}
