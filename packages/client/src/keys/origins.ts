import { type Fields, fieldOf, fingerprint, hasFields, isSame, type Path, partAt } from './fingerprint.ts';

/** The stored form of a part of the schema's output. */
export interface Origin {
  readonly path: Path;
  /** It is undefined if the schema has supplied the part. */
  readonly stored: unknown;
  /** An unchanged copy of the part. */
  readonly before: unknown;
  /** The origins of the fields or items. It is undefined if they cannot be traced. */
  readonly parts?: ReadonlyMap<string, Origin> | undefined;
  /** The part has unknown fields or converted values. Those of a traced object within it do not count. */
  readonly hidesData: boolean;
}

export const isContainer = (value: unknown): value is Fields => hasFields(value) || Array.isArray(value);
export const isPlain = (one: object): boolean => !Object.getPrototypeOf(Object.getPrototypeOf(one) ?? Object.prototype);
export const normalize = (one: unknown) => (typeof one === 'string' ? one.normalize().trim().toLowerCase() : one);
const namesOf = (value: Fields): string[] => Object.keys(value).filter((name) => value[name] !== undefined);
const leavesOf = (part: unknown, at = ''): [string, string][] =>
  isContainer(part) ? namesOf(part).flatMap((key) => leavesOf(part[key], `${at}/${key}`)) : [[at, fingerprint(part)]];

export const hidingPartsOf = (origin: Origin): Origin[] =>
  origin.parts ? [...(origin.hidesData ? [origin] : []), ...[...origin.parts.values()].flatMap(hidingPartsOf)] : [];

/** Returns each field in which all items differ, with the index of the item for each value. */
export const keysOf = (items: readonly unknown[]): [string, Map<unknown, number>][] =>
  (hasFields(items[0]) ? namesOf(items[0]) : [])
    .map((name): [string, Map<unknown, number>] => [name, new Map(items.map((item, i) => [partAt(item, [name]), i]))])
    .filter(([, indexes]) => indexes.size === items.length && !indexes.has(undefined));

/** A schema may sort a list. The order is proven if no value has moved, and converted items keep a unique value. */
function keepsOrder(stored: readonly unknown[], read: readonly unknown[]): boolean {
  if (stored.length !== read.length || read.length === 1) return stored.length === read.length;
  const [olds = [], reads = []] = [stored, read].map((items) => items.map((item) => new Map(leavesOf(item))));
  const only = (items: typeof olds, others: typeof olds) =>
    items.flatMap((item, i) => [...item].filter(([path, print]) => others[i]?.get(path) !== print).map(String));
  const gained = new Set(only(reads, olds));
  if (only(olds, reads).some((leaf) => gained.has(leaf))) return false;
  if (olds.every((old, i) => [...old].every(([path, print]) => (reads[i]?.get(path) ?? print) === print))) return true;
  return keysOf(stored).some(([name, indexes]) => read.every((one, i) => indexes.get(partAt(one, [name])) === i));
}

/** Tells whether the output lacks anything of a stored part, apart from the normalizations of a list. */
function isConverted(stored: unknown, read: unknown): boolean {
  if (!Array.isArray(stored) || !Array.isArray(read)) return (stored ?? read) !== read && !isSame(stored, read);
  const prints = new Set(read.map(normalize).map(fingerprint));
  return !stored.every((item) => item === null || prints.has(fingerprint(normalize(item))));
}

export function trace(stored: unknown, before: unknown, path: Path = []): Origin {
  const untraced = () => ({ path, stored, before, hidesData: isConverted(stored, before) });
  const areLists = Array.isArray(stored) && Array.isArray(before);
  if (!(areLists ? keepsOrder(stored, before) : hasFields(stored) && hasFields(before))) return untraced();
  const [old, read] = [stored as Fields, before as Fields];
  const parts = new Map(namesOf(read).map((name) => [name, trace(fieldOf(old, name), read[name], [...path, name])]));
  const isHidden = (part?: Origin) => part === undefined || (part.hidesData && part.parts === undefined);
  const hidesData = Object.keys(old).some((name) => isHidden(parts.get(name)));
  return areLists && hidesData ? untraced() : { path, stored, before, parts, hidesData };
}

/** Links the objects of an output to their origins. A symbol on an object also links the copies that a spread makes. */
export class Links {
  /** The field names of the objects that hide data. Objects without such a field need no symbol. */
  readonly names = new Set<string>();
  private readonly origins = new Map<unknown, Origin>();
  private readonly visited = new Set<object>();

  /** Returns a linked copy of `value`. A schema may freeze its output, or return a constant. */
  add(value: unknown, origin: Origin): unknown {
    if (typeof value !== 'object' || value === null) return value;
    // A copy of an instance would lack its private fields.
    const copy = Array.isArray(value) ? [...value] : isPlain(value) ? { ...value } : value;
    this.origins.set(copy, origin);
    for (const [name, part] of isContainer(value) ? Object.entries(value) : []) {
      const untraced = { ...origin, stored: undefined, parts: undefined, before: partAt(origin.before, [name]) };
      Reflect.set(copy, name, this.add(part, origin.parts?.get(name) ?? untraced));
    }
    const symbol = Symbol('origin');
    if (hasFields(copy) && this.isMarked(origin) && Reflect.set(copy, symbol, true)) this.origins.set(symbol, origin);
    this.visited.add(copy);
    return copy;
  }

  readonly isMarked = ({ before, hidesData }: Partial<Origin>): boolean =>
    hidesData || Object.keys(Object(before)).some((name) => this.names.has(name));

  /** Returns the origin of an object, and those of the objects that the program has spread into it. */
  of(value: object): Origin[] {
    this.visited.add(value);
    return [...new Set([value, ...Object.getOwnPropertySymbols(value)].flatMap((one) => this.origins.get(one) ?? []))];
  }

  /** Removes the symbols, because the program may keep the objects. */
  close(): void {
    for (const one of this.visited)
      for (const key of Object.getOwnPropertySymbols(one)) if (this.origins.has(key)) Reflect.deleteProperty(one, key);
  }
}
