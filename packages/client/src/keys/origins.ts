import { type Fields, fieldOf, fingerprint, hasFields, isSame, type Path, partAt } from './fingerprint.ts';

/** The stored form of a part of the schema's output. */
export interface Origin {
  readonly path: Path;
  /** It is undefined if the schema has supplied the part. */
  readonly stored: unknown;
  /** An unchanged copy of the part. */
  readonly before: unknown;
  /** The origins of the fields or items. It is undefined if they cannot be traced. */
  readonly parts: ReadonlyMap<string, Origin> | undefined;
  /** The part has unknown fields or converted values. Those of a traced object within it do not count. */
  readonly hidesData: boolean;
}

export const isContainer = (value: unknown): value is Fields => hasFields(value) || Array.isArray(value);
export const isInstance = (value: object): boolean =>
  !Array.isArray(value) && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) !== null;
const sorted = (values: readonly unknown[]): string[] => values.map(fingerprint).sort();
const namesOf = (value: unknown): string[] =>
  isContainer(value) ? Object.keys(value).filter((name) => value[name] !== undefined) : [];

/** Returns the fields of each item that its counterpart lacks, with their values. */
const onlyIn = (items: readonly unknown[], others: readonly unknown[]): string[] =>
  items.flatMap((item, i) =>
    namesOf(item).flatMap((name) =>
      partAt(others[i], [name]) === undefined ? fingerprint([name, partAt(item, [name])]) : [],
    ),
  );

/** Tells whether the schema has at most added and removed fields, and no field has gone from one item to another. */
function agrees(stored: unknown, read: unknown): boolean {
  if (Array.isArray(stored) && Array.isArray(read)) {
    if (stored.length !== read.length || !stored.every((item, index) => agrees(item, read[index]))) return false;
    const added = new Set(onlyIn(read, stored));
    return !onlyIn(stored, read).some((field) => added.has(field));
  }
  if (!hasFields(stored) || !hasFields(read)) return isSame(stored, read);
  return Object.keys(stored).every((name) => fieldOf(read, name) === undefined || agrees(stored[name], read[name]));
}

/**
 * A schema may sort a list. If it converts the items, only an unconverted field with unique values proves the order.
 */
function keepsOrder(stored: readonly unknown[], read: readonly unknown[]): boolean {
  if (agrees(stored, read)) return true;
  if (stored.length !== read.length || !stored.every(hasFields) || !read.every(hasFields)) return false;
  const columns = namesOf(read[0]).map((name) =>
    [stored, read].map((items) => items.map((item) => fieldOf(item, name))),
  );
  return (
    stored.length === 1 ||
    (columns.some(([old = [], now]) => isSame(old, now) && new Set(sorted(old)).size === old.length) &&
      columns.every(([old = [], now = []]) => isSame(old, now) || !isSame(sorted(old), sorted(now))))
  );
}

/** Tells whether the output lacks anything of a stored part, apart from the order and the duplicates of a list. */
function isConverted(stored: unknown, read: unknown): boolean {
  if (!Array.isArray(stored) || !Array.isArray(read)) return stored !== undefined && !isSame(stored, read);
  const prints = new Set(sorted(read));
  return !sorted(stored).every((print) => prints.has(print));
}

/**
 * Links the objects of an output to their stored forms. An object that hides data gets its own symbol, which a spread
 * copies and JSON ignores. So do objects with like fields, because a copy of one must not count as a rebuilt object.
 */
export class Origins {
  readonly root: Origin;
  /** The program gets this copy of the output. */
  readonly given: unknown;
  readonly hiding: Origin[] = [];
  private readonly origins = new Map<unknown, Origin>();
  private readonly visited = new Set<object>();

  /** @param before a second output for `stored` */
  constructor(output: unknown, before: unknown, stored: unknown) {
    this.root = this.trace(stored, before, []);
    this.given = this.mark(output, this.root, new Set(this.hiding.flatMap((origin) => namesOf(origin.before))));
  }

  private trace(stored: unknown, before: unknown, path: Path): Origin {
    const isTraced = Array.isArray(stored)
      ? Array.isArray(before) && keepsOrder(stored, before)
      : hasFields(stored) && hasFields(before);
    if (!isTraced) return { path, stored, before, parts: undefined, hidesData: isConverted(stored, before) };
    const [old, read] = [stored as Fields, before as Fields];
    const parts = new Map(
      namesOf(read).map((name) => [name, this.trace(fieldOf(old, name), read[name], [...path, name])]),
    );
    const hidesData = Object.keys(old).some((name) => {
      const part = parts.get(name);
      return part === undefined || (part.hidesData && part.parts === undefined);
    });
    const origin = { path, stored, before, parts, hidesData };
    if (hidesData) this.hiding.push(origin);
    return origin;
  }

  private mark(value: unknown, origin: Origin, names: ReadonlySet<string>): unknown {
    if (typeof value !== 'object' || value === null) return value;
    // A schema may freeze its output, or return a constant. But a copy of an instance would lack its private fields.
    const copy = isInstance(value) ? value : Array.isArray(value) ? [...value] : { ...value };
    this.origins.set(copy, origin);
    if (!isContainer(value)) return copy;
    for (const [name, part] of Object.entries(value)) {
      const supplied = {
        ...origin,
        stored: undefined,
        before: fieldOf(Object(origin.before), name),
        hidesData: origin.hidesData && origin.stored !== null,
      };
      Reflect.set(copy, name, this.mark(part, origin.parts?.get(name) ?? { ...supplied, parts: undefined }, names));
    }
    const [symbol, hides] = [Symbol('origin'), origin.hidesData && origin.parts !== undefined];
    if (
      hasFields(copy) &&
      (hides || namesOf(copy).some((name) => names.has(name))) &&
      Reflect.set(copy, symbol, true)
    ) {
      this.origins.set(symbol, origin);
      this.visited.add(copy);
    }
    return copy;
  }

  /** Returns the origin of an object, and those of the objects that the program has spread into it. */
  of(value: object): Origin[] {
    this.visited.add(value);
    return [...new Set([value, ...Object.getOwnPropertySymbols(value)].flatMap((one) => this.origins.get(one) ?? []))];
  }

  /** Removes the symbols, because the program may keep the objects. */
  close(): void {
    for (const value of this.visited)
      for (const symbol of Object.getOwnPropertySymbols(value))
        if (this.origins.has(symbol)) Reflect.deleteProperty(value, symbol);
  }
}
