import { findHiddenState, type Loss, lossOf, typeOf, valueDepthMax, withinStep } from './value-loss.ts';

/**
 * Returns the first part of a value that JSON would change, such as a `Map` or `NaN`.
 * @param allowsConversions accepts that a date becomes a string and that methods are left out, and leaves bigints to
 * the caller
 */
export const findJsonLoss = (value: unknown, allowsConversions: boolean): Loss | undefined =>
  findLoss(value, '', 0, allowsConversions, allowsConversions);

export const hasToJson = (value: unknown): value is { toJSON(key?: string): unknown } =>
  typeof (value as { toJSON?: unknown } | undefined)?.toJSON === 'function';

/**
 * A property that is undefined counts as absent.
 * @param key is the name of the property, or the index of the item, that has the value
 * @param isConverted is true inside the result of a `toJSON`, whose author expects that dates become strings and
 * methods are left out
 */
function findLoss(
  value: unknown,
  key: string | number,
  depth: number,
  isConverted: boolean,
  allowsBigints: boolean,
): Loss | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined;
  if (!hasToJson(value) || !(isConverted || Array.isArray(value) || typeOf(value) === 'Object'))
    return findLossInData(value, depth, isConverted, allowsBigints);
  const converted = value.toJSON(String(key));
  if (converted === null && typeOf(value) === 'Date') return lossOf('is an invalid date');
  if (converted === undefined && depth > 0 && typeof key === 'string') return undefined;
  const loss = findLossInData(converted, depth, true, allowsBigints);
  return loss && withinStep('.toJSON()', loss);
}

function findLossInData(value: unknown, depth: number, isConverted: boolean, allowsBigints: boolean): Loss | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : lossOf(`is ${value}`);
  if (typeof value === 'bigint' && allowsBigints) return undefined;
  if (depth > valueDepthMax) return lossOf(`contains itself, or has more than ${valueDepthMax} levels`);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const loss = findLoss(value[i], i, depth + 1, isConverted, allowsBigints);
      if (loss !== undefined) return withinStep(`[${i}]`, loss);
    }
    return undefined;
  }
  if (Object.prototype.toString.call(value) !== '[object Object]' && !(isConverted && isTaggedData(value)))
    return lossOf(`has the type ${typeOf(value)}`);
  const object = value as Record<string, unknown>;
  const keys = Object.keys(object);
  for (const key of keys) {
    const part = object[key];
    if (part === undefined || (isConverted && typeof part === 'function')) continue;
    const loss = findLoss(part, key, depth + 1, isConverted, allowsBigints);
    if (loss !== undefined) return withinStep(`.${key}`, loss);
  }
  return keys.length === 0 ? findHiddenState(object) : undefined;
}

/** Tells whether an object with a tag of its own has its content in its fields, as a module does. */
export const isTaggedData = (value: unknown): boolean =>
  typeof value === 'object' &&
  value !== null &&
  Symbol.toStringTag in value &&
  !(Symbol.iterator in value) &&
  Object.keys(value).length > 0;
