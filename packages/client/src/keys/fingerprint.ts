// Compares the values that a schema returns, which may also contain dates, sets and instances of classes.
import { hasToJson, isTaggedData, typeOf } from '@quorate/base';

export type Fields = Record<string, unknown>;
/** The names and indexes that lead to a part of a value. */
export type Path = readonly string[];

/** Tells whether a value is an object whose content is its fields, unlike an array, a date or a promise. */
export function hasFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null || Symbol.iterator in value || hasToJson(value)) return false;
  if (Object.keys(value).length > 0) return typeOf(value) === 'Object' || isTaggedData(value);
  return Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;
}

export const isContainer = (value: unknown): value is Fields => hasFields(value) || Array.isArray(value);

/** As in JSON, an inherited property or a method is no field. */
export const fieldOf = (value: unknown, name: string): unknown =>
  isContainer(value) && Object.hasOwn(value, name) && typeof value[name] !== 'function' ? value[name] : undefined;
export const namesOf = (value: unknown): string[] =>
  isContainer(value) ? Object.keys(value).filter((name) => fieldOf(value, name) !== undefined) : [];
export const partAt = (value: unknown, path: Path): unknown => path.reduce(fieldOf, value);
export const setAt = (value: unknown, path: Path, part: unknown): boolean =>
  Reflect.set(partAt(value, path.slice(0, -1)) as Fields, path.at(-1) as string, part);

/** Returns a text for each beginning of a path, from the empty one to the whole path. */
const beginningsOf = (path: Path): string[] =>
  Array.from({ length: path.length + 1 }, (_, length) => JSON.stringify(path.slice(0, length)));

/** Returns a function that tells whether a path is one of these paths, or lies within one of them. */
export function isWithinAny(starts: readonly Path[]): (path: Path) => boolean {
  const texts = new Set(starts.map((start) => JSON.stringify(start)));
  return (path) => beginningsOf(path).some((text) => texts.has(text));
}

/** Returns a function that tells whether a path is one of these paths, or contains one of them. */
export function containsAny(paths: readonly Path[]): (start: Path) => boolean {
  const texts = new Set(paths.flatMap(beginningsOf));
  return (start) => texts.has(JSON.stringify(start));
}

/** Returns a text that is equal for values with equal content, whatever the order of their fields. */
export function fingerprint(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return `${typeof value} ${String(value)}`;
  if (Symbol.iterator in value) return `${typeOf(value)}[${Array.from(value as Iterable<unknown>, fingerprint)}]`;
  const printField = (name: string) => JSON.stringify(name) + fingerprint((value as Fields)[name]);
  if (hasFields(value)) return `{${namesOf(value).sort().map(printField)}}`;
  // A `toJSON` may hide a field, such as a secret. Fields with objects are often caches.
  const shown = Object.entries(value).flatMap(([name, field]) =>
    field === null || Object(field) === field ? [] : [name],
  );
  return `${typeOf(value)}(${fingerprint(hasToJson(value) ? value.toJSON() : String(value))}${shown.map(printField)})`;
}

export const isSame = (a: unknown, b: unknown): boolean =>
  a === b || (typeof a === typeof b && fingerprint(a) === fingerprint(b));

/** Returns the innermost places where two values differ. */
export function differences(a: unknown, b: unknown, path: Path = []): Path[] {
  const isAlike = Array.isArray(a) ? Array.isArray(b) && a.length === b.length : hasFields(a) && hasFields(b);
  if (!isAlike) return isSame(a, b) ? [] : [path];
  const names = [...new Set([...namesOf(a), ...namesOf(b)])];
  return names.flatMap((name) => differences(fieldOf(a, name), fieldOf(b, name), [...path, name]));
}
