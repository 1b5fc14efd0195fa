// Pairs each part of the output of a schema with its stored form.
import { hasToJson } from '@quorate/base';
import { parseTime } from '@quorate/text-formats';
import { fieldOf, fingerprint, hasFields, isContainer, isSame, namesOf, type Path } from './fingerprint.ts';

/** A part of the value that the function gets, as it was before the call. */
export interface Origin {
  readonly value: unknown;
  readonly path: Path;
  readonly print: string;
  /** This is undefined if the schema has supplied the part. */
  readonly stored: unknown;
  /** This is undefined if the part has no fields or items with a known stored form. */
  readonly parts: ReadonlyMap<string, Origin> | undefined;
  /** The stored form has data that the output lacks: an unknown field, or the input of a conversion. */
  readonly hidesData: boolean;
}

export function trace(value: unknown, stored: unknown, path: Path = []): Origin {
  const origin = { value, path, print: fingerprint(value), stored };
  const isPaired = hasFields(value) ? !Array.isArray(stored) : Array.isArray(value) && keepsOrder(value, stored);
  if (!isPaired) return { ...origin, parts: undefined, hidesData: isContainer(stored) && !showsAll(value, stored) };
  const traceField = (name: string) => trace(fieldOf(value, name), fieldOf(stored, name), [...path, name]);
  const parts = new Map(namesOf(value).map((name) => [name, traceField(name)]));
  const isUnknown = (name: string) => !parts.has(name);
  return { ...origin, parts, hidesData: namesOf(stored).some(isUnknown) || parts.values().some(isConverted) };
}

/** A conversion may lose data, as when the schema reads an unknown role as a fallback. */
const isConverted = ({ value, stored }: Origin): boolean =>
  (stored ?? value) !== value && !isContainer(stored) && !isSame(leavesOf(value), leavesOf(stored));

export const withParts = (one: Origin): Origin[] => [one, ...[...(one.parts?.values() ?? [])].flatMap(withParts)];

/** Lists the innermost values with their field names, in a form that trimming and the usual coercions keep. */
function leavesOf(value: unknown, at = ''): string[] {
  const step = (name: string) => (Array.isArray(value) ? at : `${at}.${name}`);
  if (isContainer(value)) return namesOf(value).flatMap((name) => leavesOf(value[name], step(name)));
  const text = String(hasToJson(value) ? value.toJSON() : value);
  return [`${at} ${parseTime(text) ?? text.trim().toLowerCase()}`];
}

/** A schema may sort or filter a list. It has sorted the list if one item has gained a value that another has lost. */
function keepsOrder(items: readonly unknown[], stored: unknown): boolean {
  if (!Array.isArray(stored) || stored.length !== items.length) return false;
  const changes = items.map((item, i) => [new Set(leavesOf(item)), new Set(leavesOf(stored[i]))] as const);
  const gained = new Set(changes.flatMap(([read, old]) => [...read.difference(old)]));
  return changes.every(([read, old]) => old.difference(read).isDisjointFrom(gained));
}

function showsAll(value: unknown, stored: unknown): boolean {
  if (!Array.isArray(value) || !Array.isArray(stored)) return isSame(hasToJson(value) ? value.toJSON() : value, stored);
  return stored.length <= value.length && new Set(leavesOf(stored)).isSubsetOf(new Set(leavesOf(value)));
}
