import { types } from 'node:util';
import { deserialize, serialize } from 'node:v8';
import { describeLoss, findHiddenState, type Loss, lossOf, typeOf, valueDepthMax, withinStep } from '@quorate/base';
import type { Codec } from '../library/api.ts';

/** A quick search ends at this level, so that a cycle costs little. */
const quickDepthMax = 32;

/**
 * Stores the data types of JavaScript that `structuredClone` copies, such as `Map`, `Set`, `Date` and `bigint`. The
 * codec rejects values that it could not decode again, such as a `Blob`, a `URL` or a value with more than 1,000 levels
 * of nesting. An older version of Node.js may be unable to read the data that a newer version writes.
 */
export const structuredCodec: Codec = {
  encode(value) {
    let bytes: Uint8Array;
    try {
      bytes = serialize(value);
    } catch (error) {
      // The errors of V8 name no place, and depend on the version and on the stack.
      rejectLoss(value);
      throw error;
    }
    if (new LossFinder(bytes.length).find(value, 0) !== undefined) rejectLoss(value);
    return bytes;
  },
  decode: (bytes) => deserialize(bytes),
};

function rejectLoss(value: unknown): void {
  const loss = new LossFinder().find(value, 0);
  if (loss !== undefined) throw new TypeError(`${describeLoss(loss)}, which structuredCodec cannot store`);
}

/**
 * Visits one value in the order of V8's serializer. An exact search visits a shared object once, at the level at which
 * V8 writes it. A quick search saves the set of visited objects: it misses no loss in a value that V8 has written, but
 * may take shared objects for one.
 */
class LossFinder {
  private readonly visited: Set<object> | undefined;
  /** The errors whose causes are being visited. */
  private readonly openErrors: object[] = [];
  private partsLeft: number;

  /** @param encodedBytes selects a quick search. A value without shared objects has at most one part for each byte. */
  constructor(encodedBytes?: number) {
    this.visited = encodedBytes === undefined ? new Set() : undefined;
    this.partsLeft = encodedBytes ?? Number.POSITIVE_INFINITY;
  }

  find(value: unknown, depth: number): Loss | undefined {
    if (--this.partsLeft < 0) return lossOf('has shared objects');
    if (typeof value === 'object') return value === null ? undefined : this.findInObject(value, depth);
    return typeof value === 'function' || typeof value === 'symbol' ? lossOf(`is a ${typeof value}`) : undefined;
  }

  private findInObject(value: object, depth: number): Loss | undefined {
    const { visited } = this;
    if (visited !== undefined) {
      // A peer with an older Node.js cannot decode a reference to an error inside its cause.
      if (visited.has(value))
        return this.openErrors.includes(value) ? lossOf('is an error inside its own cause') : undefined;
      if (types.isProxy(value)) return lossOf('is a Proxy');
      visited.add(value);
    } else if (depth > quickDepthMax) return lossOf('may contain itself');
    if (depth > valueDepthMax) return lossOf(`has more than ${valueDepthMax} levels`);
    if (Array.isArray(value)) return this.findInArray(value, depth + 1);
    if (Object.getPrototypeOf(value) === Object.prototype) return this.findInProperties(value, depth + 1);
    return this.findInInstance(value, depth + 1);
  }

  private findInInstance(value: object, depth: number): Loss | undefined {
    if (ArrayBuffer.isView(value) || types.isDate(value)) return undefined;
    if (types.isMap(value)) return this.findInMap(value, depth);
    if (types.isSet(value)) return this.findInSet(value, depth);
    if (types.isArrayBuffer(value) || types.isRegExp(value)) return undefined;
    if (types.isBoxedPrimitive(value) && !types.isSymbolObject(value)) return undefined;
    const type = typeOf(value);
    if (types.isNativeError(value) && type !== 'DOMException') return this.findInCause(value, depth);
    if (type !== 'Object' && isPlatformObject(value, type)) return lossOf(`has the type ${type}`);
    return findHiddenState(value) ?? this.findInProperties(value, depth);
  }

  private findInProperties(object: object, depth: number): Loss | undefined {
    for (const key of Object.keys(object)) {
      const loss = this.find((object as Record<string, unknown>)[key], depth);
      if (loss !== undefined) return withinStep(`.${key}`, loss);
    }
    return undefined;
  }

  /** An array may have holes and named properties. Its keys are slow to list, so only a message uses them. */
  private findInArray(array: unknown[], depth: number): Loss | undefined {
    const parts = Object.values(array);
    for (let i = 0; i < parts.length; i++) {
      const loss = this.find(parts[i], depth);
      if (loss !== undefined) return this.visited === undefined ? loss : withinStep(`[${Object.keys(array)[i]}]`, loss);
    }
    return undefined;
  }

  private findInMap(map: object, depth: number): Loss | undefined {
    let i = 0;
    for (const [key, part] of Map.prototype.entries.call(map)) {
      const inKey = this.find(key, depth);
      if (inKey !== undefined) return withinStep(`.keys()[${i}]`, inKey);
      const loss = this.find(part, depth);
      if (loss !== undefined)
        return withinStep(typeof key === 'string' ? `.get(${JSON.stringify(key)})` : `.values()[${i}]`, loss);
      i++;
    }
    return undefined;
  }

  private findInSet(set: object, depth: number): Loss | undefined {
    let i = 0;
    for (const item of Set.prototype.values.call(set)) {
      const loss = this.find(item, depth);
      if (loss !== undefined) return withinStep(`.values()[${i}]`, loss);
      i++;
    }
    return undefined;
  }

  /** V8 writes no other object of an error. */
  private findInCause(error: Error, depth: number): Loss | undefined {
    this.openErrors.push(error);
    const loss = this.find(Object.getOwnPropertyDescriptor(error, 'cause')?.value, depth);
    this.openErrors.pop();
    return loss && withinStep('.cause', loss);
  }
}

/** A class of the program may also name its type, but it is not global, and its instances have properties. */
function isPlatformObject(value: object, type: string): boolean {
  const global = (globalThis as Record<string, unknown>)[type];
  return Object.keys(value).length === 0 || (typeof global === 'function' && value instanceof global);
}
