function jsonOf(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (Array.isArray(value)) return value.map(jsonOf);
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  if ('toJSON' in value && value.toJSON !== toJSON) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, jsonOf(part)]));
}

function toJSON(this: object): unknown {
  return jsonOf(this);
}

/**
 * V8 keeps a getter in the shape that the results share. A value would make each result grow, which takes half as long
 * again.
 */
const descriptor = { get: () => toJSON };

/**
 * Lets `JSON.stringify` write the bigints of a result as decimal strings. The method is not enumerable and not
 * inherited, so that the result remains a plain object for `structuredClone` and for the comparisons of tests.
 */
export function withJson<Result>(result: Result): Result {
  return typeof result === 'object' && result !== null ? Object.defineProperty(result, 'toJSON', descriptor) : result;
}
