// Compares the input of a schema with its output.
import { parseTime } from '@quorate/text-formats';
import { fingerprint, hasFields, isContainer, isSame, partAt } from './fingerprint.ts';

export const normalize = (one: unknown) => (typeof one === 'string' ? one.normalize().trim().toLowerCase() : one);

/** As in JavaScript, a day without a time begins at midnight UTC. */
const timeOf = (text: string) => parseTime(text) ?? parseTime(`${text}T00:00:00Z`);

/** Returns a text that is equal for the spellings of a text or a date. */
function printOf(leaf: unknown): string {
  const timeMs = leaf instanceof Date ? leaf.getTime() : typeof leaf === 'string' ? timeOf(leaf) : undefined;
  return timeMs === undefined ? fingerprint(normalize(leaf)) : `date ${timeMs}`;
}

const leavesOf = (part: unknown, at = ''): [string, string][] =>
  isContainer(part)
    ? Object.entries(part).flatMap(([key, one]) => (one === undefined ? [] : leavesOf(one, `${at}/${key}`)))
    : [[at, printOf(part)]];

/** Tells whether the output lacks anything of a stored part, apart from the normalizations of a list. */
export function isConverted(stored: unknown, read: unknown): boolean {
  if (!Array.isArray(stored) || !Array.isArray(read)) return (stored ?? read) !== read && !isSame(stored, read);
  const prints = new Set(read.map(normalize).map(fingerprint));
  return !stored.every((item) => item === null || prints.has(fingerprint(normalize(item))));
}

/** Tells whether a stored text only spells the output in another way, as it does for a date or a trimmed name. */
export function isRespelled(stored: unknown, read: unknown): boolean {
  if (typeof stored !== 'string' || isContainer(read)) return false;
  return read instanceof Date ? timeOf(stored) === read.getTime() : normalize(stored) === normalize(String(read));
}

/** Returns the fields in which all items differ. */
function keysOf(items: readonly unknown[], nameOf = (field: unknown) => field): string[] {
  const isKey = (name: string) => {
    const values = new Set(items.map((item) => nameOf(partAt(item, [name]))));
    return values.size === items.length && !values.has(nameOf(undefined));
  };
  return hasFields(items[0]) ? Object.keys(items[0]).filter(isKey) : [];
}

/** The order is proven if no value has moved, and converted objects keep a unique value. */
function keepsOrder(stored: readonly unknown[], read: readonly unknown[]): boolean {
  const [olds = [], reads = []] = [stored, read].map((items) => items.map((item) => new Map(leavesOf(item))));
  const only = (items: typeof olds, others: typeof olds) =>
    items.flatMap((item, i) => [...item].filter(([path, print]) => others[i]?.get(path) !== print).map(String));
  const gained = new Set(only(reads, olds));
  if (only(olds, reads).some((leaf) => gained.has(leaf))) return false;
  const isKept = (old: Map<string, string>, i: number) =>
    [...old].every(([path, print]) => (reads[i]?.get(path) ?? print) === print);
  return olds.every(isKept) || keysOf(stored).some((name) => stored.every((one, i) => hasSame(one, read[i], name)));
}

const hasSame = (a: unknown, b: unknown, name: string): boolean => partAt(a, [name]) === partAt(b, [name]);

/** Returns the stored item for each item of a list, which the schema may have sorted. It is undefined in doubt. */
export function storedItemsOf(stored: unknown, read: readonly unknown[]): readonly unknown[] | undefined {
  if (!Array.isArray(stored) || stored.length !== read.length) return undefined;
  const inOrderOf = (nameOf: (item: unknown) => unknown) => {
    const groups = Map.groupBy(stored.toReversed(), nameOf);
    const items = read.map((item) => groups.get(nameOf(item))?.pop());
    return items.includes(undefined) ? undefined : items;
  };
  // The update reads a changed list of such values back as a whole, so a wrong order cannot pass.
  if (!stored.some(isContainer)) return inOrderOf(printOf) ?? stored;
  if (stored.length === 1 || keepsOrder(stored, read)) return stored;
  // The schema may also respell the field by which it sorts, as it does with a date.
  const [sorted, ...others] = [(field: unknown) => field, printOf]
    .flatMap((nameOf) => keysOf(stored, nameOf).map((name) => inOrderOf((item) => nameOf(partAt(item, [name])))))
    .filter((items) => items !== undefined);
  const isClear = sorted !== undefined && others.every((other) => other.every((item, i) => item === sorted[i]));
  return isClear && keepsOrder(sorted, read) ? sorted : undefined;
}

/** Returns the index in `list` of each of these items. Equal items get their indexes in order. */
export function indexesIn(list: readonly unknown[], items: readonly unknown[]): number[] {
  const indexes = Map.groupBy([...list.keys()].reverse(), (index) => list[index]);
  return items.map((item) => indexes.get(item)?.pop() as number);
}
