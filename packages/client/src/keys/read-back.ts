import { attempt } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { fieldOf, fingerprint, hasFields, isSame, type Path, partAt } from './fingerprint.ts';

/** Converts between JSON texts and values. Both conversions throw if a value is invalid. */
export interface JsonSchema {
  /** Returns the output of the schema. */
  parse(source: string): unknown;
  stringify(value: unknown): string;
}

/** Tells whether a value may contain a date, or a number of seconds or milliseconds since 1970. */
export const hasTime = (value: unknown): boolean =>
  /\b([12]\d{9}|[12]\d{12})\b|\b20\d\d[-/. ]|[-/. ]20\d\d\b/.test(fingerprint(value));

export function refusal(path: Path, reason: string): InvalidValueError {
  const part = path.length === 0 ? 'the value' : path.join('.');
  return new InvalidValueError(
    `update cannot store the change of ${part}, because ${reason}; updateStored changes the stored form`,
  );
}

const distorted = 'the schema would read it as another value';
const normalize = (text: string): string => text.normalize().trim().toLowerCase();
export const isNormalized = (a: unknown, b: unknown): boolean =>
  typeof a === 'string' && typeof b === 'string' && normalize(a) === normalize(b);

/** Checks that the schema reads the result of an update as the program has returned it. */
export class ReadBack {
  /**
   * It is set if the schema may have read the clock. Call it after the clock has advanced.
   * @throws InvalidValueError
   */
  checkAgain: (() => void) | undefined;
  private readonly schema: JsonSchema;
  private readonly known = new Map<unknown, (name: string) => unknown>();
  /** The outputs for a stored value: as it is, without its unknown fields, and as it is again. */
  private readonly probes = new Map<unknown, unknown[]>();
  private isSorted = false;

  constructor(schema: JsonSchema) {
    this.schema = schema;
  }

  /** Declares which fields of a stored object the output has. */
  setKnown(object: unknown, isKnown: (name: string) => unknown): void {
    this.known.set(object, isKnown);
  }

  /** Tells whether a part of the output depends on a field that the output lacks, as after a renaming. */
  comesFromUnknown(root: unknown, path: Path): boolean {
    const { known, probes, schema } = this;
    function strip(this: unknown, name: string, part: unknown): unknown {
      return (known.get(this) ?? (() => true))(name) ? part : undefined;
    }
    const parse = (replacer?: typeof strip) => attempt(() => schema.parse(JSON.stringify(root, replacer)));
    if (!probes.has(root)) probes.set(root, [parse(), parse(strip), parse()]);
    const [first, bare, again] = (probes.get(root) ?? []).map((output) => partAt(output, path));
    return bare === undefined || (!isSame(first, bare) && isSame(first, again));
  }

  /** Returns the JSON of `merged` if the schema reads it as `wanted`, apart from defaults, case, spaces and order. */
  write(merged: unknown, wanted: unknown): string {
    const { parse, stringify } = this.schema;
    let [source, read] = ['', undefined as unknown];
    try {
      source = stringify(merged);
      read = parse(source);
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      throw new InvalidValueError(`${error.message}; if the schema converts values, use updateStored`, error);
    }
    this.compare(merged, wanted, read, []);
    if (this.isSorted) {
      // A schema that sorts a list leaves the sorted list alone.
      source = stringify(merged);
      if (!isSame(parse(source), read)) throw refusal([], distorted);
    }
    if (hasTime(wanted)) this.checkAgain = () => this.compare(merged, this.isSorted ? read : wanted, parse(source), []);
    return source;
  }

  private compare(root: unknown, wanted: unknown, read: unknown, path: Path): void {
    if (isSame(wanted, read)) return;
    const stored = partAt(root, path);
    if (wanted === undefined && stored === undefined) {
      if (!this.known.has(partAt(root, path.slice(0, -1))) || !this.comesFromUnknown(root, path)) return;
      throw refusal(path, 'the schema computes it from other fields');
    }
    if (isNormalized(wanted, read)) return;
    const areLists = Array.isArray(stored) && Array.isArray(wanted) && Array.isArray(read);
    if (areLists && this.sort(stored, wanted, read)) return;
    if (areLists ? wanted.length !== read.length : !(hasFields(wanted) && hasFields(read)))
      throw refusal(path, distorted);
    for (const name of new Set([wanted, read].flatMap((one) => Object.keys(one as object))))
      this.compare(root, fieldOf(Object(wanted), name), fieldOf(Object(read), name), [...path, name]);
  }

  /** Gives the stored items the order of the output, if the output has the same items. */
  private sort(stored: unknown[], wanted: readonly unknown[], read: readonly unknown[]): boolean {
    const items = new Map(wanted.map((item, index) => [fingerprint(item), stored[index]]));
    const prints = read.map(fingerprint);
    const losesObjects = items.size < wanted.length && wanted.some((item) => typeof item === 'object');
    if (losesObjects || !isSame([...items.keys()].sort(), prints.toSorted())) return false;
    stored.length = 0;
    for (const print of prints) stored.push(items.get(print));
    this.isSorted = true;
    return true;
  }
}
