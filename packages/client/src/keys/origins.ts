import { type Fields, fieldOf, hasFields } from './fingerprint.ts';
import { matchItems } from './match-items.ts';

/** The place of an object that the function of an `update` has got. */
interface Origin {
  readonly stored: unknown;
  /** An unchanged copy of the object. */
  readonly before: unknown;
  /** The unchanged copy of the array that has the object as an item. */
  readonly list?: unknown;
  readonly index?: number;
}

/**
 * Returns the stored item for each item of the output, which the schema may have sorted. Returns undefined if the
 * schema has added or removed items.
 */
export function storedItems(stored: unknown, before: unknown): unknown[] | undefined {
  if (!Array.isArray(stored) || !Array.isArray(before) || stored.length !== before.length) return undefined;
  const known = new Set(before.filter(hasFields).flatMap(Object.keys));
  const visible = stored.map((item) =>
    hasFields(item) ? Object.fromEntries(Object.entries(item).filter(([name]) => known.has(name))) : item,
  );
  const sources = matchItems(visible, before);
  return sources.includes(undefined) ? stored : sources.map((source = -1) => stored[source]);
}

/** Remembers the objects that a program has got, because only their identity proves that it has moved one. */
export class Origins {
  private readonly origins = new Map<unknown, Origin>();

  /** Call it before the program can change `given`. */
  add(given: unknown, origin: Origin): void {
    const { stored, before } = origin;
    // A schema may return one constant in several places.
    if (given === before) return;
    if (hasFields(given) && hasFields(stored) && hasFields(before)) {
      for (const name of Object.keys(stored))
        this.add(fieldOf(given, name), { stored: stored[name], before: fieldOf(before, name) });
    } else if (Array.isArray(given) && Array.isArray(before)) {
      const items = storedItems(stored, before) ?? [];
      for (const [index, item] of given.entries())
        this.add(item, { stored: items[index], before: before[index], list: before, index });
    } else return;
    this.origins.set(given, origin);
  }

  of(value: unknown): Origin | undefined {
    return this.origins.get(value);
  }

  /** Tells for two values of equal content whether objects have changed their places. */
  hasMoves(before: unknown, after: unknown): boolean {
    if (!hasFields(after) && !Array.isArray(after)) return false;
    if ((this.of(after)?.before ?? before) !== before) return true;
    return Object.entries(after).some(([name, part]) => this.hasMoves((before as Fields | undefined)?.[name], part));
  }
}
