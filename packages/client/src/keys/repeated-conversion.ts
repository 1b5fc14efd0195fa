// A write cannot see whether its value is the input or the output of the schema. This file finds the values for which
// the difference matters.
import { attempt, typeOf } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { differences, type Fields, isSame, isWithinAny, type Path, partAt, setAt } from './fingerprint.ts';
import { parseJson, stringifyJson } from './json-text.ts';
import { pathOf, readWith, type StandardSchema, validate } from './schema.ts';

/** A schema that rounds or limits a scaled number may keep one output as it is, but not those of these inputs. */
const sampleNumbers = [1, 1_000_000];

/**
 * Checks a value that a write stores as `source`.
 * @throws InvalidValueError if the value does not fit, or may be an output that a read would convert again
 */
export function checkWrite(schema: StandardSchema<unknown>, value: unknown, source: string): void {
  const path = findRepeatedConversion(schema, value, source);
  if (path === undefined) return;
  throw new InvalidValueError(
    `the schema converts ${path.join('.') || 'the value'}, which may be its output already; ` +
      'write the input of the schema with the codec storedJson(schema), or change a value with update',
  );
}

function findRepeatedConversion(schema: StandardSchema<unknown>, value: unknown, source: string): Path | undefined {
  const read = readWith(schema, source);
  const converted = differences(value, read).filter((path) => partAt(value, path) !== undefined);
  if (converted.length === 0) return undefined;
  const keepsType = (path: Path) => typeOf(partAt(value, path)) === typeOf(partAt(read, path));
  const [alike, retyped] = [converted.filter(keepsType), converted.filter((path) => !keepsType(path))];
  const again = attempt(() => validate(schema, stringifyJson(read, true)));
  const numbers = alike.filter((path) => typeof partAt(value, path) === 'number');
  if (again === undefined || again.issues !== undefined) {
    const rejected = again === undefined ? [[]] : Array.from(again.issues, pathOf);
    // The schema may accept other outputs: for integer cents it rejects 0.15, but not 15.
    if (!retyped.some(isWithinAny(rejected))) return alike[0];
    // A part with a type that the schema never returns is an input. The program may have converted only that part back.
    return alike.find((path) => !convertsOnce(schema, source, read, path)) ?? findScaled(schema, source, numbers);
  }
  return (
    converted.find((path) => !isSame(partAt(read, path), partAt(again.value, path))) ??
    findScaled(schema, source, numbers) ??
    findIgnored(
      schema,
      source,
      read,
      converted.filter((path) => mayBeIgnored(value, read, path, keepsType(path))),
    )
  );
}

/** Tells whether one part of an output reads the same when it replaces its input. */
function convertsOnce(schema: StandardSchema<unknown>, source: string, read: unknown, path: Path): boolean {
  const part = partAt(read, path);
  return attempt(() => isSame(partAt(readWith(schema, replaced(source, [path], part)), path), part)) === true;
}

function findScaled(schema: StandardSchema<unknown>, source: string, numbers: readonly Path[]): Path | undefined {
  for (const sample of numbers.length === 0 ? [] : sampleNumbers) {
    const found = attempt(() => {
      const once = readWith(schema, replaced(source, numbers, sample));
      return numbers.find((path) => !convertsOnce(schema, replaced(source, numbers, sample), once, path));
    });
    if (found !== undefined) return found;
  }
  return undefined;
}

/** A schema that renames a field ignores the new name in its input, so the field would read as its default. */
function findIgnored(schema: StandardSchema<unknown>, source: string, read: unknown, fields: readonly Path[]) {
  if (fields.length === 0) return undefined;
  const without = attempt(() => ({ value: readWith(schema, replaced(source, fields, undefined)) }));
  return without && fields.find((path) => isSame(partAt(without.value, path), partAt(read, path)));
}

/** Excludes unknown fields, empty values that the schema drops, and texts that it only normalizes. */
function mayBeIgnored(value: unknown, read: unknown, path: Path, keepsType: boolean): boolean {
  const [given, output, parent] = [partAt(value, path), partAt(read, path), partAt(read, path.slice(0, -1))];
  const normalize = (text: unknown) => (typeof text === 'string' ? text.trim().toLowerCase() : text);
  if (path.length === 0 || Array.isArray(parent)) return false;
  if (keepsType) return normalize(given) !== normalize(output);
  return output === undefined && Boolean(normalize(given)) && Object.hasOwn(parent as Fields, path.at(-1) as string);
}

function replaced(source: string, paths: readonly Path[], part: unknown): string {
  const holder = { value: parseJson(source) };
  for (const path of paths) setAt(holder, ['value', ...path], part);
  return stringifyJson(holder.value, true);
}
