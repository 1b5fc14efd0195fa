import { attempt } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { fieldOf, fingerprint, hasFields, isSame, type Path } from './fingerprint.ts';
import type { NearTimes } from './near-times.ts';

/** Converts between JSON texts and values. Both functions throw if a value is invalid. */
export interface JsonSchema {
  /** Returns the output of the schema. */
  parse(source: string): unknown;
  stringify(value: unknown): string;
  readonly times: NearTimes;
}

export function refusal(path: Path, reason: string): InvalidValueError {
  const part = path.length === 0 ? 'the value' : path.join('.');
  const message = `update cannot store the change of ${part}, because ${reason}; updateStored changes the stored form`;
  return new InvalidValueError(message);
}

const normalize = (text: string): string => text.normalize().trim().toLowerCase();

/** Returns the JSON of `merged` if the schema reads it as `wanted`, apart from defaults, case, spaces and order. */
export function writeChecked({ parse, stringify, times }: JsonSchema, merged: unknown, wanted: unknown): string {
  const reason = 'the schema would read it as another value';
  let isSorted = false;

  function sort(stored: unknown[], wanted: readonly unknown[], read: readonly unknown[]): boolean {
    const items = new Map(wanted.map((item, index) => [fingerprint(item), stored[index]]));
    const prints = read.map(fingerprint);
    const losesObjects = items.size < wanted.length && wanted.some((item) => typeof item === 'object');
    if (losesObjects || !isSame([...items.keys()].sort(), prints.toSorted())) return false;
    stored.length = 0;
    for (const print of prints) stored.push(items.get(print));
    isSorted = true;
    return true;
  }

  function compare(stored: unknown, wanted: unknown, read: unknown, path: Path): void {
    if (isSame(wanted, read) || (wanted === undefined && stored === undefined)) return;
    if (typeof wanted === 'string' && typeof read === 'string' && normalize(wanted) === normalize(read)) return;
    const areLists = Array.isArray(stored) && Array.isArray(wanted) && Array.isArray(read);
    if (areLists && sort(stored, wanted, read)) return;
    if (areLists ? wanted.length !== read.length : !(hasFields(wanted) && hasFields(read))) throw refusal(path, reason);
    for (const name of new Set([wanted, read].flatMap((one) => Object.keys(one as object)))) {
      const [kept, want, got] = [stored, wanted, read].map((one) => fieldOf(Object(one), name));
      compare(kept, want, got, [...path, name]);
    }
  }

  /** @param shifted the output for a text without current times, so that any such time comes from the clock */
  function checkTimes(wanted: unknown, shifted: unknown, path: Path): void {
    if (!times.areIn(shifted) || !times.areIn(wanted)) return;
    if (!hasFields(wanted) && !Array.isArray(wanted)) throw refusal(path, 'the schema would read the current time');
    for (const [name, part] of Object.entries(wanted))
      checkTimes(part, fieldOf(Object(shifted), name), [...path, name]);
  }

  let source: string;
  let read: unknown;
  try {
    source = stringify(merged);
    read = parse(source);
  } catch (error) {
    if (!(error instanceof InvalidValueError)) throw error;
    throw new InvalidValueError(`${error.message}; if the schema converts values, use updateStored`, error);
  }
  compare(merged, wanted, read, []);
  if (isSorted) {
    // A schema that sorts a list leaves the sorted list alone.
    source = stringify(merged);
    if (!isSame(parse(source), read)) throw refusal([], reason);
  }
  if (times.areIn(wanted))
    checkTimes(
      isSorted ? read : wanted,
      attempt(() => parse(times.shift(source))),
      [],
    );
  return source;
}
