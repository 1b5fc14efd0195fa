import { encodeUtf8Shared } from '@quorate/api';
import type { Codec } from '../api.ts';
import { jsonBytes, parseJson } from './items.ts';
import { depthMax, describeLoss, findHiddenState, type Loss, lossOf, typeOf, within } from './value-checks.ts';

/** The default codec. It rejects values that JSON would change silently, such as a `Map`, a `Date` or `NaN`. */
export const jsonCodec: Codec = {
  encode(value, use) {
    const loss = findLoss(value, '', 0, false);
    // Sessions may keep a result for long.
    if (loss === undefined) return use === 'result' ? jsonBytes(value) : encodeUtf8Shared(JSON.stringify(value));
    const advice = loss.steps.length > depthMax ? '' : ': convert it, or use the codec structuredCodec';
    throw new TypeError(`${describeLoss(loss)}, which JSON cannot store${advice}`);
  },
  decode: parseJson,
};

const hasToJson = (value: unknown): value is { toJSON(key: string): unknown } =>
  typeof (value as { toJSON?: unknown } | undefined)?.toJSON === 'function';

/**
 * Returns the first part that would be lost. A property that is undefined counts as absent.
 * @param key is the name of the property, or the index of the item, that has the value
 * @param isConverted is true inside the result of a `toJSON`, whose author expects that dates become strings and
 * methods are left out
 */
function findLoss(value: unknown, key: string | number, depth: number, isConverted: boolean): Loss | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined;
  if (!hasToJson(value) || !(isConverted || Array.isArray(value) || typeOf(value) === 'Object'))
    return findLossInData(value, depth, isConverted);
  const converted = value.toJSON(String(key));
  if (converted === undefined && depth > 0 && typeof key === 'string') return undefined;
  const loss = findLossInData(converted, depth, true);
  return loss && within('.toJSON()', loss);
}

function findLossInData(value: unknown, depth: number, isConverted: boolean): Loss | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : lossOf(`is ${value}`);
  if (depth > depthMax) return lossOf(`contains itself, or has more than ${depthMax} levels`);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const loss = findLoss(value[i], i, depth + 1, isConverted);
      if (loss !== undefined) return within(`[${i}]`, loss);
    }
    return undefined;
  }
  if (Object.prototype.toString.call(value) !== '[object Object]') return lossOf(`has the type ${typeOf(value)}`);
  const object = value as Record<string, unknown>;
  const keys = Object.keys(object);
  for (const key of keys) {
    const part = object[key];
    if (part === undefined || (isConverted && typeof part === 'function')) continue;
    const loss = findLoss(part, key, depth + 1, isConverted);
    if (loss !== undefined) return within(`.${key}`, loss);
  }
  return keys.length === 0 ? findHiddenState(object) : undefined;
}
