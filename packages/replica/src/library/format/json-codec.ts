import { encodeUtf8Shared } from '@quorate/api';
import type { Codec } from '../api.ts';
import { jsonBytes, parseJson } from './items.ts';

/** The default codec. It rejects values that JSON would change silently, such as a `Map`, a `Date` or `NaN`. */
export const jsonCodec: Codec = {
  encode(value, use) {
    const loss = findLoss(value, 0);
    // Sessions may keep a result for long.
    if (loss === undefined) return use === 'result' ? jsonBytes(value) : encodeUtf8Shared(JSON.stringify(value));
    throw new TypeError(`value${loss}, which JSON cannot store: convert it, or use the codec structuredCodec`);
  },
  decode: parseJson,
};

/** Below this depth the value most likely contains itself. */
const depthMax = 1000;

/** Returns the path and type of the first part that would be lost. A property that is undefined counts as absent. */
function findLoss(value: unknown, depth: number): string | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : ` is ${value}`;
  if (depth > depthMax) throw new TypeError(`the value contains itself, or has more than ${depthMax} levels`);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const loss = findLoss(value[i], depth + 1);
      if (loss !== undefined) return `[${i}]${loss}`;
    }
    return undefined;
  }
  const type = Object.prototype.toString.call(value);
  if (type !== '[object Object]') return ` has the type ${type.slice('[object '.length, -1)}`;
  const object = value as Record<string, unknown>;
  if (typeof object.toJSON === 'function') return undefined;
  for (const key of Object.keys(object)) {
    const loss = object[key] === undefined ? undefined : findLoss(object[key], depth + 1);
    if (loss !== undefined) return `.${key}${loss}`;
  }
  return undefined;
}
