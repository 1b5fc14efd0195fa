// Checks the rule of `update` with random schemas, values and edits, through the calls of a client.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { nextBelow, SeededRandom } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { throughJson } from '../testing/edits/fixtures.ts';
import { RandomEdits } from '../testing/random-edits.ts';
import {
  type Any,
  arkSchema,
  drawShape,
  drawStored,
  type Shape,
  sortById,
  valibotSchema,
  zodSchema,
} from '../testing/random-schemas.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';
import { json } from './codecs.ts';

const rounds = Number(process.env.QUORATE_ROUNDS ?? 3);
const firstSeed = Number(process.env.QUORATE_SEED ?? 1);
/** ArkType takes much longer to build a schema than to use it. */
const editsPerSchema = 50;
const libraries = [zodSchema, valibotSchema, arkSchema];

/** Calls `visit` for each object of an output, with its stored form. */
function visitObjects(shape: Shape, output: Any, stored: Any, visit: (object: Any, stored: Any) => void): void {
  if ('item' in shape) {
    const items = shape.kind === 'sorted' ? sortById(stored) : stored;
    for (const name of Object.keys(output)) visitObjects(shape.item, output[name], items[name], visit);
  } else if (shape.kind === 'object') {
    visit(output, stored);
    for (const [name, field] of Object.entries(shape.fields))
      visitObjects(field, output[name], stored[shape.form === 'renamed' && name === 'a' ? 'old' : name], visit);
  }
}

function assertReadsAs(shape: Shape, read: Any, wanted: Any): void {
  if (shape.kind !== 'object' && !('item' in shape)) {
    if (wanted !== undefined || shape.kind === 'optional') assert.deepEqual(read, wanted);
    return;
  }
  if ('item' in shape) assert.deepEqual(Object.keys(read).sort(), Object.keys(wanted).sort());
  for (const name of new Set([...Object.keys(read), ...Object.keys(wanted)]))
    assertReadsAs(
      'item' in shape ? shape.item : (shape.fields[name] ?? { kind: 'optional' }),
      read[name],
      wanted[name],
    );
}

/** Returns the kind of each edit, and whether the client has refused it. */
async function runRound(seed: number): Promise<{ kinds: string[]; isRefused: boolean }[]> {
  const [random, store] = [new SeededRandom(seed), new ScriptedStore()];
  const converts = nextBelow(random, 3) === 0;
  const shape = drawShape(random, converts);
  let count = 10;
  const defaults = { now: () => 1_900_000_000_000 + store.clock.nowMs(), unique: () => ++count };
  const schemaOf = libraries[seed % libraries.length] as typeof zodSchema;
  const values = store.client.withValues(json<Any>(schemaOf(shape, defaults)));
  const create = (part: Shape) =>
    valibotSchema(part, defaults)['~standard'].validate(drawStored(random, part, () => undefined)).value;
  const outcomes = [];
  for (let i = 0; i < editsPerSchema; i++) {
    const hasSecrets = nextBelow(random, 2) === 0;
    const source = JSON.stringify(drawStored(random, shape, () => (hasSecrets ? ++count : undefined)));
    store.put('k', source);
    const [edits, secrets, results] = [new RandomEdits(random, create), new Map<object, number>(), [] as Any[]];
    const outputs = new Map<number, object>();
    const change = (given: Any) => {
      visitObjects(shape, throughJson(given), JSON.parse(source), (object, { secret }) => outputs.set(secret, object));
      visitObjects(shape, given, JSON.parse(source), (object, { secret }) => secrets.set(object, secret));
      const once = edits.edit(shape, given);
      results.push(nextBelow(random, 4) === 0 ? edits.edit(shape, once) : once);
      return results[0];
    };
    const refusal = values.update('k', change).then(
      () => false,
      (error) => (error instanceof InvalidValueError ? true : Promise.reject(error)),
    );
    refusal.catch(() => {});
    await store.advance(10);
    const isRefused = await store.run(refusal);
    assert.equal(results.length, 1);
    const [stored = ''] = store.values;
    if (isRefused) assert.equal(stored, source);
    else {
      assertReadsAs(shape, (await store.run(values.get('k')))?.value, results[0]);
      // Each object of the result has its own unknown field, so only a removed object has lost one.
      visitObjects(shape, results[0], JSON.parse(stored), (object, { secret }) => {
        const own = secrets.get(edits.originals.get(object) ?? object);
        // An item that an equal item replaces is unchanged.
        const isUnchanged = own === undefined && isDeepStrictEqual(throughJson(object), outputs.get(secret));
        // A swap can put a new object in the field of an old one, and objects merge by field name.
        const isInOldField = own === undefined && ['add a key', 'swap'].every((step) => edits.steps.includes(step));
        if (!isUnchanged && !isInOldField) assert.equal(secret, own, `${source} became ${stored}`);
      });
    }
    const kind = `${converts ? 'converting' : 'plain'} schema, ${hasSecrets ? 'with' : 'no'} unknown fields`;
    outcomes.push({ kinds: ['all', kind, ...new Set(edits.steps)], isRefused });
  }
  return outcomes;
}

test('after an update, a get returns the result of the function, and each object has its unknown fields', async (t) => {
  const counts: Record<string, { edits: number; refused: number }> = {};
  const failures: string[] = [];
  for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
    const outcomes = await runRound(seed).catch((cause: Error) => {
      failures.push(`QUORATE_SEED=${seed} QUORATE_ROUNDS=1: ${cause.message}`);
      return [];
    });
    for (const { kinds, isRefused } of outcomes)
      for (const kind of kinds) {
        const { edits = 0, refused = 0 } = counts[kind] ?? {};
        counts[kind] = { edits: edits + 1, refused: refused + Number(isRefused) };
      }
  }
  for (const [kind, { edits, refused }] of Object.entries(counts))
    t.diagnostic(`${kind}: ${refused} of ${edits} refused`);
  assert.deepEqual(failures, []);
  assert.equal(counts['plain schema, no unknown fields']?.refused ?? 0, 0);
  if (rounds >= 6) assert.ok((counts.all?.refused ?? 0) < (rounds * editsPerSchema) / 4, 'many edits are refused');
});
