import { type Fields, fieldOf, fingerprint, hasFields, isSame } from './fingerprint.ts';

/** The place of an object that the function of an `update` has got. */
interface Origin {
  readonly stored: unknown;
  /** An unchanged copy of the object. */
  readonly before: unknown;
  /** The unchanged copy of the array that has the object as an item. */
  readonly list?: unknown;
  readonly index?: number;
}

const contentOf = (items: readonly unknown[]): string => items.map(fingerprint).sort().join();

/** The items of the output do not stand for the stored items if the schema filters them or only sorts them. */
export const hasStoredItems = (stored: readonly unknown[], before: readonly unknown[]): boolean =>
  stored.length === before.length && (isSame(stored, before) || contentOf(stored) !== contentOf(before));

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
    } else if (
      Array.isArray(given) &&
      Array.isArray(stored) &&
      Array.isArray(before) &&
      hasStoredItems(stored, before)
    ) {
      for (const [index, item] of given.entries())
        this.add(item, { stored: stored[index], before: before[index], list: before, index });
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
