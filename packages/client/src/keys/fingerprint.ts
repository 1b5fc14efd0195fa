import { hasToJson, isTaggedData, typeOf } from '@quorate/base';

export type Fields = Readonly<Record<string, unknown>>;
/** The names and indexes that lead to a part of a value. */
export type Path = readonly string[];

/** Returns whether a value is an object whose content is its fields, unlike an array, a date or a promise. */
export function hasFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const isData = typeOf(value) === 'Object' || isTaggedData(value);
  return isData && !(Symbol.iterator in value || hasToJson(value));
}

export const isContainer = (value: unknown): value is Fields => hasFields(value) || Array.isArray(value);

/** Returns a text that is equal for the same field of all items of a list. */
export const columnOf = (path: Path): string => JSON.stringify(path.map((name) => (/^\d+$/.test(name) ? 0 : name)));

/** Reads a field, but not an inherited property such as `constructor`. */
export const fieldOf = (fields: Fields, name: string): unknown =>
  Object.hasOwn(fields, name) ? fields[name] : undefined;

export const partAt = (value: unknown, path: Path): unknown =>
  path.reduce((part, name) => fieldOf(Object(part), name), value);

/**
 * Returns a text that is equal for values with equal content, whatever the order of their fields. Unlike JSON, the text
 * also covers the sets, maps and bigints that a schema may return.
 */
export function fingerprint(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null || value instanceof RegExp) return `${typeof value} ${String(value)}`;
  if (hasToJson(value)) return fingerprint(value.toJSON());
  if (Symbol.iterator in value) return `[${Array.from(value as Iterable<unknown>, fingerprint).join()}]`;
  if (!hasFields(value)) return typeOf(value);
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  return `{${names
    .sort()
    .map((name) => `${JSON.stringify(name)}:${fingerprint(value[name])}`)
    .join()}}`;
}

export const isSame = (a: unknown, b: unknown): boolean => a === b || fingerprint(a) === fingerprint(b);
