// Checks the rule of `update` with random schemas, values and edits.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { type Ancestor, clearStyles, doubtfulStyles, RandomEditor } from '../testing/random-editor.ts';
import {
  type Any,
  drawShape,
  drawStored,
  type ObjectShape,
  pick,
  type Shape,
  sortById,
  valibotSchema,
  zodSchema,
} from '../testing/random-schemas.ts';
import { runWithSchema } from '../testing/update-value.ts';
import { fingerprint } from './fingerprint.ts';

const rounds = Number(process.env.QUORATE_ROUNDS ?? 150);
const firstSeed = Number(process.env.QUORATE_SEED ?? 1);

/** @param lists for each list and record around the object, the fingerprint of its output and its stored form */
type Visitor = (object: Any, stored: Any, lists: readonly string[]) => void;

/** Calls `visit` for each object of an output, with its stored form. */
function visitObjects(shape: Shape, output: Any, stored: Any, visit: Visitor, lists: readonly string[] = []): void {
  if ('item' in shape) {
    const [items, kept] = shape.kind === 'sorted' ? [sortById(output), sortById(stored)] : [output, stored];
    const around = [...lists, fingerprint([output, stored])];
    for (const name of Object.keys(items)) visitObjects(shape.item, items[name], kept[name], visit, around);
  } else if (shape.kind === 'object') {
    visit(output, stored, lists);
    for (const [name, field] of Object.entries(shape.fields))
      visitObjects(field, output[name], stored[shape.form === 'renamed' && name === 'a' ? 'old' : name], visit, lists);
  }
}

function assertReadsAs(shape: Shape, read: Any, wanted: Any): void {
  if ('item' in shape) {
    const items = shape.kind === 'sorted' ? sortById(wanted) : wanted;
    assert.deepEqual(Object.keys(read).sort(), Object.keys(items).sort());
    for (const name of Object.keys(items)) assertReadsAs(shape.item, read[name], items[name]);
  } else if (shape.kind === 'object')
    for (const [name, field] of Object.entries(shape.fields)) assertReadsAs(field, read[name], wanted[name]);
  else if (wanted !== undefined || !['default', 'now'].includes(shape.kind))
    assert.equal(read, shape.kind === 'trimmed' ? wanted.trim() : wanted);
}

/** What one call of the function has seen and done. */
interface Call {
  readonly result: Any;
  readonly ancestors: ReadonlyMap<Any, Ancestor | undefined>;
  /** The secrets of the objects that the function has got, by their fingerprints. */
  readonly equals: ReadonlyMap<string, readonly (number | undefined)[]>;
  /** The objects that the function has got, and the fingerprints of their lists. */
  readonly got: ReadonlySet<unknown>;
  readonly hasMarks: boolean;
}

/**
 * Checks that each object has the secret of its ancestor, and that no computed field is stored.
 * @param compares the function compares objects, so that no marks may have helped
 */
function checkOwners(shape: Shape, { result, ancestors, equals, got }: Call, stored: Any, compares: boolean): void {
  const prints: [Any, string][] = [];
  const forms = new Map<Any, Any[]>();
  visitObjects(shape, result, stored, (object, form) => {
    prints.push([object, fingerprint(object)]);
    forms.set(object, [...(forms.get(object) ?? []), form]);
  });
  visitObjects(shape, result, stored, (object, { secret, c }, lists) => {
    assert.deepEqual(Object.getOwnPropertySymbols(object), []);
    const ancestor = ancestors.get(object);
    const isUnmarked = ancestor === undefined || ancestor.isRebuilt === true;
    // Nothing has changed in a list of copies that equals the old list, even if equal copies have changed places.
    const isInEqualList = !got.has(object) && lists.some((list) => got.has(list));
    // Hidden data stays with an equal copy, and a rebuilt item that has moved and changed is a new item.
    const twins = isUnmarked || compares || isInEqualList ? equals.get(fingerprint(object)) : [];
    const allowed = [ancestor?.secret, ...(twins ?? [])];
    const keepsId = object.id === ancestor?.id && object.id !== 0 && lists.length === 1;
    const hasEqualRival =
      ancestor !== undefined &&
      prints.some(
        ([other, print]) =>
          other !== object && print === ancestor.print && ancestors.get(other)?.secret !== ancestor.secret,
      );
    // If the result has one object in two places, one of them may count as a new object.
    const isKeptAnywhere = forms.get(object)?.some((form) => form.secret === ancestor?.secret && form.c === undefined);
    if ((isUnmarked && lists.length > 0 && !keepsId) || hasEqualRival || isKeptAnywhere) allowed.push(undefined);
    assert.ok(allowed.includes(secret), `${JSON.stringify(object)} has the secret ${secret}, and not ${allowed}`);
    if (!isUnmarked && !isKeptAnywhere) assert.equal(c, undefined);
  });
}

async function runCase(seed: number): Promise<string> {
  const random = new SeededRandom(seed);
  const [converts, isDoubtful] = [nextBelow(random, 3) === 0, nextBelow(random, 2) === 0];
  const shape = drawShape(random, converts);
  let [nowMs, secrets] = [1_900_000_000_000, 0];
  const schemaOf = pick(random, [zodSchema, valibotSchema]);
  const schema = schemaOf(shape, () => nowMs);
  const styles = [1, 2, 3, 4].map((i) => pick(random, isDoubtful && i > 2 ? doubtfulStyles : clearStyles));
  const source = JSON.stringify(drawStored(random, shape, () => (nextBelow(random, 3) > 0 ? ++secrets : undefined)));
  const editSeed = random.nextUint32();
  const calls: Call[] = [];
  const change = (given: Any) => {
    const draws = new SeededRandom(editSeed);
    const create = (item: ObjectShape) =>
      schemaOf(item, () => nowMs)['~standard'].validate(drawStored(draws, item, () => undefined)).value;
    const [editor, equals, got] = [new RandomEditor(draws, create, styles), new Map(), new Set()];
    let hasMarks = false;
    visitObjects(shape, given, JSON.parse(source), (object, { secret }, lists) => {
      for (const one of [object, ...lists]) got.add(one);
      editor.ancestors.set(object, { secret, id: object.id, print: fingerprint(object) });
      equals.set(fingerprint(object), [...(equals.get(fingerprint(object)) ?? []), secret]);
      hasMarks ||= Object.getOwnPropertySymbols(object).length > 0;
    });
    const result = editor.edit(shape, given);
    calls.push({ result, ancestors: editor.ancestors, equals, got, hasMarks });
    return result;
  };
  const outcome = await runWithSchema(schema, JSON.parse(source), change, () => nowMs++).catch((error: Error) => error);
  // Only hidden data allows further calls.
  if (!converts && !source.includes('secret')) assert.equal(calls.length, 1);
  const kind = `${converts ? 'converting' : 'plain'} schema, ${isDoubtful ? 'doubtful' : 'clear'} edit`;
  if (outcome instanceof Error) {
    assert.ok(outcome instanceof InvalidValueError, outcome);
    return `${kind}: refused`;
  }
  const call = calls.find(({ result }) => result === outcome.value) as Call;
  assert.ok(!call.hasMarks && !calls[0]?.hasMarks);
  // A default of the current time is stored, unless the schema hides where it belongs.
  if (!converts) nowMs += 60_000;
  assertReadsAs(shape, schema['~standard'].validate(outcome.stored).value, call.result);
  checkOwners(shape, call, outcome.stored, styles.includes('compare'));
  return `${kind}: stored`;
}

test('an update stores what the function has changed, with the unknown fields of each object, or nothing', async (t) => {
  const counts: Record<string, number> = {};
  const failures: Error[] = [];
  for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
    const outcome = await runCase(seed).catch((cause: Error) => {
      failures.push(new Error(`QUORATE_SEED=${seed} QUORATE_ROUNDS=1: ${cause.message}`, { cause }));
      return 'wrong';
    });
    counts[outcome] = (counts[outcome] ?? 0) + 1;
  }
  t.diagnostic(JSON.stringify(counts));
  if (failures.length > 0) assert.fail([`${failures.length} failures`, ...failures.slice(0, 20)].join('\n'));
  // An object that moves to the key of a similar one can look like a mixture of both.
  assert.ok((counts['plain schema, clear edit: refused'] ?? 0) <= rounds / 10_000, 'clear edits are refused');
  const stored = counts['converting schema, clear edit: stored'] ?? 0;
  if (rounds >= 100) assert.ok(stored > rounds / 20, 'most updates with conversions are refused');
});

test('a copied renamed field, and a converted item that equals its neighbour, are refused or stored right', async () => {
  for (const seed of [5_024_769, 5_051_859]) assert.match(await runCase(seed), /: (refused|stored)$/);
});

test('an update stores a reversed copy of equal items as it was', async () => {
  assert.match(await runCase(6_060_127), /: stored$/);
});

test('a new object that repeats a supplied value of another changes no third object, and loses no renamed field', async () => {
  for (const seed of [6_020_480, 9_115_364, 9_174_484]) assert.match(await runCase(seed), /: (refused|stored)$/);
});
