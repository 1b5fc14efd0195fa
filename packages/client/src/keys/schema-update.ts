// The rule of `update` with a schema: a read returns what the function has returned, or the update throws.
import { attempt } from '@quorate/base';
import { containsAny, differences, fingerprint, isSame, isWithinAny, type Path, partAt, setAt } from './fingerprint.ts';
import { parseJson, stringifyJson } from './json-text.ts';
import { advice, merge, refusal } from './merge.ts';
import { trace, withParts } from './origins.ts';
import { misfit, pathOf, readWith, type StandardSchema, validate } from './schema.ts';
import { unshared } from './unshared-output.ts';

/** Finds the dates in a text, and the numbers that may be seconds or milliseconds since 1970. */
const timesIn = (text = ''): string[] => text.match(/\b[12]\d{9}(\d{3})?\b|\b2\d{3}-\d\d-\d\d[T\d:.]*/g) ?? [];

/** Returns the argument for the function, and a method that turns its result into the JSON to store. */
export function beginSchemaUpdate(schema: StandardSchema<unknown>, source: string | undefined) {
  const stored = source && parseJson(source);
  const root = trace(source === undefined ? undefined : unshared(readWith(schema, source), stored), stored);
  const closed = withParts(root).find(({ print }) => print === 'Object("[object Object]")');
  if (closed !== undefined) throw refusal(closed.path, 'has only private fields, whose changes do not show');
  const write = (result: unknown): string => settle(schema, result, merge(root, result));
  const old = timesIn(root.print);
  const mayHaveCurrentTime = (result: unknown): boolean =>
    old.length > timesIn(source).length || !new Set(timesIn(fingerprint(result))).isSubsetOf(new Set(old));
  return { given: root.value, mayHaveCurrentTime, write };
}

/** Stores each omitted field that the schema does not supply again, and checks the rule. */
function settle(schema: StandardSchema<unknown>, result: unknown, { form, omitted }: ReturnType<typeof merge>): string {
  const missing = () => omitted.filter((path) => partAt(form, path) === undefined);
  const fill = (paths: readonly Path[], part?: unknown): string => {
    for (const path of paths) setAt(form, path, part ?? partAt(result, path));
    return stringifyJson(form, true);
  };
  let source = fill([]);
  for (let problem = findProblem(schema, result, source); problem; problem = findProblem(schema, result, source)) {
    const { paths, error } = problem;
    const [containsProblem, isWithinProblem] = [containsAny(paths), isWithinAny(paths)];
    const needed = missing().filter((path) => containsProblem(path) || isWithinProblem(path));
    if (needed.length === 0) throw error;
    source = fill(needed);
  }
  // A default such as today's date reads the same only for a while. `false` shows if the schema ignores these fields.
  const times = missing().filter((path) => timesIn(fingerprint(partAt(result, path))).length > 0);
  const holdsWith = (part?: unknown) => attempt(() => findProblem(schema, result, fill(times, part)) === undefined);
  return times.length > 0 && !holdsWith(false) && holdsWith() ? fill([]) : source;
}

function findProblem(schema: StandardSchema<unknown>, result: unknown, source: string) {
  const read = validate(schema, source);
  if (read.issues !== undefined) return { paths: Array.from(read.issues, pathOf), error: misfit(read.issues, advice) };
  const all = differences(result, read.value);
  const changed = all.filter((path) => partAt(result, path) !== undefined);
  const paths = changed.length > 0 ? changed : findRevealed(schema, result, source, read.value, all);
  return paths[0] && { paths, error: refusal(paths[0], 'would not read as the function has returned it') };
}

/** Returns the added fields that are no defaults, because they come from unknown fields of the objects around them. */
function findRevealed(schema: StandardSchema<unknown>, result: unknown, source: string, read: unknown, added: Path[]) {
  if (added.length === 0) return [];
  const bare = parseJson(source);
  const unknown = differences(bare, result).filter((path) => partAt(result, path) === undefined);
  const containsAdded = containsAny(added);
  for (const path of unknown) if (containsAdded(path.slice(0, -1))) setAt(bare, path, undefined);
  const [defaults, again] = [attempt(() => readWith(schema, stringifyJson(bare, true))), readWith(schema, source)];
  const agrees = (other: unknown, path: Path) => isSame(partAt(other, path), partAt(read, path));
  // A default may differ between two reads, as a random id does.
  const isDefault = (path: Path) => agrees(defaults, path) || !agrees(again, path);
  return added.filter((path) => partAt(defaults, path) === undefined || !isDefault(path));
}
