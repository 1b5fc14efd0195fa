// Checks the rule of `update` with random schemas, values and edits. The checks use only the public interface.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, type Random, SeededRandom } from '@quorate/base';
import { type Client, json } from '../index.ts';
import {
  type Any,
  drawLeaf,
  drawShape,
  drawStored,
  mapFields,
  type ObjectShape,
  pick,
  type Shape,
  sortById,
  valibotSchema,
  zodSchema,
} from '../testing/random-schemas.ts';
import { startClients } from '../testing/start-clients.ts';

const rounds = Number(process.env.QUORATE_ROUNDS ?? 150);
const firstSeed = Number(process.env.QUORATE_SEED ?? 1);

/** Calls `visit` for each object of an output, with its stored form. */
function visitObjects(shape: Shape, output: Any, stored: Any, visit: (object: Any, stored: Any) => void): void {
  if ('item' in shape) {
    const [items, kept] = shape.kind === 'sorted' ? [sortById(output), sortById(stored)] : [output, stored];
    for (const name of Object.keys(items)) visitObjects(shape.item, items[name], kept[name], visit);
  } else if (shape.kind === 'object') {
    visit(output, stored);
    for (const [name, field] of Object.entries(shape.fields))
      visitObjects(field, output[name], stored[shape.form === 'renamed' && name === 'a' ? 'old' : name], visit);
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

/** Edits a value as programs do, and remembers which secret belongs to which object. */
class Editor {
  readonly secrets = new Map<Any, number | undefined>();
  /** The program has built an object anew, put a new one into the place of another, or duplicated one. */
  isAmbiguous = false;
  private readonly random: Random;
  private readonly create: (shape: ObjectShape) => Any;
  private readonly actions: readonly string[];

  constructor(random: Random, create: (shape: ObjectShape) => Any, actions: readonly string[]) {
    this.random = random;
    this.create = create;
    this.actions = actions;
  }

  edit(shape: Shape, value: Any, isItem = false): Any {
    const { random } = this;
    if (nextBelow(random, 3) === 0) return value;
    if ('item' in shape) {
      if (shape.kind !== 'record') return this.editItems(shape.item, value, !isItem);
      return Object.fromEntries(this.editItems(shape.item, Object.values(value)).map((item, i) => [`k${i}`, item]));
    }
    if (shape.kind !== 'object') return nextBelow(random, 2) === 0 ? value : drawLeaf(random, shape);
    const changes = mapFields(shape.fields, (field, name) => this.edit(field, value[name], isItem));
    if (nextBelow(random, 2) === 0 && !Object.isFrozen(value)) return Object.assign(value, changes);
    const isRebuilt = pick(random, this.actions) === 'rebuild';
    const copy = { ...(isRebuilt ? Object.fromEntries(Object.entries(value)) : value), ...changes };
    this.isAmbiguous ||= isRebuilt;
    // An item that the program builds anew may be another item. It must only not get a secret.
    if (!(isRebuilt && isItem)) this.secrets.set(copy, this.secrets.get(value));
    return copy;
  }

  private editItems(shape: ObjectShape, old: readonly Any[], isOwnList = false): Any[] {
    const before = old.map((item) => ({ id: item.id, secret: this.secrets.get(item) }));
    const items = old.map((item) => this.edit(shape, item, true));
    const at = nextBelow(this.random, items.length);
    const action = pick(this.random, this.actions);
    // A rebuilt item that keeps its unique id in its own list is the same item.
    if (isOwnList && new Set(before.map(({ id }) => id)).size === before.length)
      for (const [i, { id, secret }] of before.entries()) if (items[i].id === id) this.secrets.set(items[i], secret);
    this.isAmbiguous ||= action === 'replace' || action === 'template';
    if (action === 'reverse') items.reverse();
    if (action === 'remove' || action === 'replace') items.splice(at, 1);
    if (action === 'add' || action === 'replace') items.splice(at, 0, this.create(shape));
    if (action === 'template' && items.length > 0) items.push({ ...items[at], id: 9 });
    return items;
  }
}

async function runCase(client: Client, seed: number): Promise<string> {
  const random = new SeededRandom(seed);
  const [converts, isWild] = [nextBelow(random, 2) === 0, nextBelow(random, 3) === 0];
  const shape = drawShape(random, converts);
  let [aheadMs, secrets] = [0, 0];
  const now = () => Date.now() + aheadMs;
  const schemaOf = pick(random, [zodSchema, valibotSchema]);
  const create = (item: ObjectShape) =>
    schemaOf(item, now)['~standard'].validate(drawStored(random, item, () => undefined)).value;
  const actions = isWild ? ['rebuild', 'replace', 'template', 'add', 'remove'] : [pick(random, ['add', 'remove'])];
  const editor = new Editor(random, create, ['none', 'reverse', ...actions]);
  const source = JSON.stringify(drawStored(random, shape, () => (nextBelow(random, 3) > 0 ? ++secrets : undefined)));
  const key = `key-${seed % 16}`;
  const values = client.withValues(json<Any>(schemaOf(shape, now)));
  await client.put(key, source);
  let wanted: Any;
  const refusal = await values
    .update(key, (given) => {
      visitObjects(shape, given, JSON.parse(source), (object, { secret }) => editor.secrets.set(object, secret));
      wanted = editor.edit(shape, given);
      return wanted;
    })
    .then(
      () => undefined,
      (error: Error) => error,
    );
  aheadMs += 60_000;
  const stored = (await client.get(key))?.value as string;
  if (refusal !== undefined) {
    assert.ok((converts || editor.isAmbiguous) && /updateStored/.test(refusal.message), refusal);
    assert.equal(stored, source);
    return 'refused';
  }
  assertReadsAs(shape, (await values.get(key))?.value, wanted);
  visitObjects(shape, wanted, JSON.parse(stored), (object, { secret }) => {
    assert.equal(secret, editor.secrets.get(object));
    assert.deepEqual(Object.getOwnPropertySymbols(object), []);
  });
  return converts ? 'converted' : 'plain';
}

test('an update stores what the function has returned, with the unknown fields of each object, or nothing', async (t) => {
  const { client } = await startClients(t);
  const counts: Record<string, number> = {};
  for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
    const outcome = await runCase(client, seed).catch((cause) => {
      throw new Error(`QUORATE_SEED=${seed} QUORATE_ROUNDS=1`, { cause });
    });
    counts[outcome] = (counts[outcome] ?? 0) + 1;
  }
  t.diagnostic(JSON.stringify(counts));
  if (rounds >= 100) assert.ok((counts.converted ?? 0) > rounds / 10, 'most updates with conversions are refused');
});
