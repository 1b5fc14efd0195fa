import { groupBy } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, fingerprint, hasFields, isSame } from './fingerprint.ts';
import { matchItems } from './match-items.ts';
import { Origins, storedItems } from './origins.ts';

type Path = readonly (string | number)[];

/** A part that `update` stores as the program has returned it, and that the schema reads as another value. */
interface Conversion {
  readonly path: Path;
  readonly read: unknown;
}

/** Validates a JSON text, and returns the output of the schema. */
type Parse = (source: string) => unknown;

const partAt = (value: unknown, path: Path): unknown =>
  path.reduce((part, step) => (part as Fields | undefined)?.[step], value);

function refusal(path: Path): InvalidValueError {
  return new InvalidValueError(
    `update cannot store the change of ${path.length === 0 ? 'the value' : path.join('.')}, because the schema would ` +
      'read it as another value; change the stored form with `withValues(json()).update`',
  );
}

/**
 * One `update` of a value with a schema. The program changes the output of the schema, but the cluster stores its
 * input, and a schema cannot be inverted. So this class applies only the changes to the stored value, and then checks
 * how the schema reads the result.
 */
export class SchemaUpdate {
  private readonly parse: Parse;
  /** For each merged object, the former values of the changed fields that only the schema had supplied. */
  private readonly supplied = new Map<unknown, Map<string, unknown>>();
  private readonly conversions: Conversion[] = [];
  private readonly origins = new Origins();
  private readonly moved = new Set<unknown>();
  /** If it is false, all moved objects are stored as the program has returned them. */
  private movesStoredForms = true;
  private readonly stored: unknown;
  /** The program may modify its own copy of the output. */
  private readonly before: unknown;

  /** @param given the output that the program gets next */
  constructor(parse: Parse, storedSource: string, given: unknown) {
    this.parse = parse;
    this.stored = JSON.parse(storedSource);
    this.before = parse(storedSource);
    this.origins.add(given, { stored: this.stored, before: this.before });
  }

  /**
   * Returns the JSON text to store.
   * @throws InvalidValueError if the result is invalid, or if the schema would distort a change
   */
  apply(wanted: unknown, serialize: (value: unknown) => string): string {
    try {
      return this.attempt(wanted, serialize);
    } catch (error) {
      if (this.moved.size === 0) throw error;
      // The new place of an object has another schema.
      this.movesStoredForms = false;
      this.conversions.length = 0;
      return this.attempt(wanted, serialize);
    }
  }

  private attempt(wanted: unknown, serialize: (value: unknown) => string): string {
    let merged: unknown;
    try {
      merged = this.merge(this.stored, this.before, wanted);
    } catch (cause) {
      if (!(cause instanceof RangeError)) throw cause;
      throw new InvalidValueError('the value has no form in JSON: it contains itself, or is too deep', { cause });
    }
    const source = serialize(merged);
    this.compare(merged, wanted, this.parse(source), []);
    this.checkConversions(source);
    return source;
  }

  private merge(stored: unknown, before: unknown, after: unknown): unknown {
    const origin = this.origins.of(after);
    if (origin !== undefined && origin.before !== before) {
      this.moved.add(after);
      return this.movesStoredForms ? this.merge(origin.stored, origin.before, after) : after;
    }
    if (isSame(before, after) && !this.origins.hasMoves(before, after)) return stored;
    if (hasFields(stored) && hasFields(before) && hasFields(after)) return this.mergeFields(stored, before, after);
    // A new object may hold moved ones.
    if (hasFields(after)) return this.origins.hasMoves(undefined, after) ? this.mergeFields({}, {}, after) : after;
    if (!Array.isArray(after)) return after;
    const items = storedItems(stored, before);
    return this.mergeItems(items ?? [], items ? (before as unknown[]) : [], after);
  }

  private mergeItems(stored: unknown[], before: unknown[], after: unknown[]): unknown[] {
    const certain = after.map((item) => {
      const origin = this.origins.of(item);
      return origin && (origin.list === before ? origin.index : -1);
    });
    const sources = matchItems(before, after, certain);
    const taken = new Set(sources);
    const removed = groupBy(
      [...before.keys()].filter((index) => !taken.has(index)),
      (index) => fingerprint(before[index]),
    );
    return sources.map((source = -1, index) => {
      const twins =
        certain[index] === undefined && hasFields(before[source]) ? removed.get(fingerprint(before[source])) : [];
      if (twins?.some((twin) => !isSame(stored[twin], stored[source])))
        throw new InvalidValueError('update cannot tell which of two equal items is removed; do not copy the items');
      return this.merge(stored[source], before[source], after[index]);
    });
  }

  private mergeFields(stored: Fields, before: Fields, after: Fields): Fields {
    const supplied = new Map<string, unknown>();
    const names = new Set([...Object.keys(stored), ...Object.keys(after)]);
    const entries = [...names].map((name) => {
      const [kept, old] = [fieldOf(stored, name), fieldOf(before, name)];
      const value = this.merge(kept, old, fieldOf(after, name));
      if (kept === undefined && old !== undefined && value !== undefined) supplied.set(name, old);
      return [name, value];
    });
    const merged = Object.fromEntries(entries);
    this.supplied.set(merged, supplied);
    return merged;
  }

  /** Finds the parts that the schema reads differently from what the program wants. */
  private compare(merged: unknown, wanted: unknown, read: unknown, path: Path, isInMoved = false): void {
    const isMoved = isInMoved || this.moved.has(wanted);
    if (isMoved && merged === undefined && wanted !== undefined && !isSame(wanted, read)) throw refusal(path);
    // The schema may compute a field that is not stored, and may hide a field that it does not know.
    if (merged === undefined || read === undefined || isSame(wanted, read)) return;
    if (hasFields(merged) && hasFields(wanted) && hasFields(read)) {
      for (const [name, value] of Object.entries(wanted)) {
        const [supplied, readField] = [this.supplied.get(merged)?.get(name), fieldOf(read, name)];
        const isIgnored = supplied !== undefined && isSame(supplied, readField);
        if (isIgnored) throw refusal([...path, name]);
        this.compare(fieldOf(merged, name), value, readField, [...path, name], isMoved);
      }
    } else if (Array.isArray(merged) && Array.isArray(wanted) && Array.isArray(read) && read.length === wanted.length) {
      for (const [index, item] of wanted.entries())
        this.compare(merged[index], item, read[index], [...path, index], isMoved);
    } else if (isSame(merged, wanted)) this.conversions.push({ path, read });
    else throw refusal(path);
  }

  /**
   * A conversion is harmless if a second one changes nothing, as with `trim`. It is also harmless if the schema rejects
   * its own output, because the program must then have returned the stored form. Otherwise, as with a change of the
   * unit, nobody can tell which form the program means.
   */
  private checkConversions(source: string): void {
    if (this.conversions.length === 0 || this.convertAgain(source, this.conversions)) return;
    // One rejected output must not hide the other conversions. The items of an array are tried together.
    const groups = groupBy(this.conversions, ({ path }) =>
      fingerprint(path.filter((step) => typeof step === 'string')),
    );
    for (const group of groups.values()) this.convertAgain(source, group);
  }

  /** Passes the outputs to the schema again, and throws if one changes. Returns false if the schema rejects them. */
  private convertAgain(source: string, conversions: readonly Conversion[]): boolean {
    let again: unknown;
    try {
      const root = { value: JSON.parse(source) };
      for (const { path, read } of conversions) {
        const steps = ['value', ...path];
        const name = steps.pop() as string | number;
        Object.defineProperty(partAt(root, steps), name, { value: read });
      }
      again = this.parse(JSON.stringify(root.value));
    } catch {
      return false;
    }
    const changed = conversions.find(({ path, read }) => !isSame(partAt(again, path), read));
    if (changed !== undefined) throw refusal(changed.path);
    return true;
  }
}
