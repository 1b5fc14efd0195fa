import { type Fields, fieldOf, fingerprint, hasFields, isSame, type Path } from './fingerprint.ts';

/** The stored form of a part of the schema's output. */
export interface Origin {
  readonly path: Path;
  /** It is undefined if the schema has supplied the part. */
  readonly stored: unknown;
  /** An unchanged copy of the part. */
  readonly before: unknown;
  /** The origins of the fields or items. It is undefined if they cannot be traced. */
  parts?: Map<string, Origin>;
  /** The stored form has data that the output lacks, and that belongs to none of `parts`. */
  hidesData: boolean;
}

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;
const sorted = (values: readonly unknown[]): string[] => values.map(fingerprint).sort();

export const isPlain = ({ hidesData, parts }: Origin): boolean =>
  !hidesData && [...(parts?.values() ?? [])].every(isPlain);

/** Tells whether the schema has at most added and removed fields. */
function agrees(stored: unknown, read: unknown): boolean {
  if (Array.isArray(stored) && Array.isArray(read))
    return stored.length === read.length && stored.every((item, index) => agrees(item, read[index]));
  if (!hasFields(stored) || !hasFields(read)) return isSame(stored, read);
  return Object.keys(stored).every((name) => fieldOf(read, name) === undefined || agrees(stored[name], read[name]));
}

/**
 * A schema may sort a list. If it converts the items, only an unconverted field with unique values proves the order.
 */
function keepsOrder(stored: readonly unknown[], read: readonly unknown[]): boolean {
  if (stored.length !== read.length) return false;
  if (stored.length === 1 || agrees(stored, read)) return true;
  if (!stored.every(hasFields) || !read.every(hasFields)) return false;
  const columns = Object.keys(read[0] ?? {}).map((name) =>
    [stored, read].map((items) => items.map((item) => fieldOf(item, name))),
  );
  return (
    columns.some(([old = [], now]) => isSame(old, now) && new Set(sorted(old)).size === old.length) &&
    columns.every(([old = [], now = []]) => isSame(old, now) || !isSame(sorted(old), sorted(now)))
  );
}

/** Tells whether a part that cannot be traced would lose data if its output replaced it. */
function isLossy(stored: unknown, read: unknown): boolean {
  if (!Array.isArray(stored) || !Array.isArray(read)) return isObject(stored) && !isSame(stored, read);
  const prints = new Set(sorted(read));
  const isConverted = stored.length === read.length && !stored.some(isObject);
  return !isConverted && !sorted(stored).every((print) => prints.has(print));
}

/** Gives each object of the output its own symbol, which an edit keeps and a spread copies. JSON ignores symbols. */
export class Origins {
  readonly hiding: Origin[] = [];
  private readonly origins = new Map<symbol, Origin>();
  private readonly marked = new Set<object>();

  /** Returns a marked copy of `given`, which equals `before`. */
  mark(given: unknown, before: unknown, stored: unknown, path: Path = []): [unknown, Origin] {
    const origin: Origin = { path, stored, before, hidesData: false };
    if (hasFields(stored) && hasFields(before)) {
      origin.parts = new Map();
      origin.hidesData = Object.keys(stored).some((name) => fieldOf(before, name) === undefined);
    } else if (Array.isArray(stored) && Array.isArray(before) && keepsOrder(stored, before)) origin.parts = new Map();
    else origin.hidesData = isLossy(stored, before);
    if (origin.hidesData) this.hiding.push(origin);
    if (!(hasFields(given) || Array.isArray(given)) || (origin.hidesData && !origin.parts)) return [given, origin];
    // A schema may freeze its output, or return a constant. But a copy of an instance would lack its private fields.
    const isInstance = Object.getPrototypeOf(Object.getPrototypeOf(given) ?? Object.prototype) !== null;
    const copy = Array.isArray(given) ? [...given] : isInstance ? given : { ...given };
    for (const [name, value] of Object.entries(given)) {
      if (value === undefined) continue;
      const kept = origin.parts && fieldOf(stored as Fields, name);
      const [part, from] = this.mark(value, fieldOf(Object(before), name), kept, [...path, name]);
      origin.parts?.set(name, from);
      Reflect.set(copy, name, part);
    }
    const symbol = Symbol('origin');
    if (!Array.isArray(copy) && Reflect.set(copy, symbol, true)) {
      this.origins.set(symbol, origin);
      this.marked.add(copy);
    }
    return [copy, origin];
  }

  /** Returns the origins of the objects that the program has spread into `value`. */
  of(value: object): Origin[] {
    this.marked.add(value);
    return Object.getOwnPropertySymbols(value).flatMap((symbol) => this.origins.get(symbol) ?? []);
  }

  /** Removes the symbols, because the program may keep the objects. */
  close(): void {
    for (const value of this.marked)
      for (const symbol of Object.getOwnPropertySymbols(value))
        if (this.origins.has(symbol)) Reflect.deleteProperty(value, symbol);
  }
}
