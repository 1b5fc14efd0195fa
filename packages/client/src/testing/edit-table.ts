// Ordinary edits with the result that their authors expect. scripts/count-edits.mjs counts the results of any build.
import { isDeepStrictEqual } from 'node:util';
import { type } from 'arktype';
import { produce } from 'immer';
import lodash from 'lodash';
import * as v from 'valibot';
import { z } from 'zod';
import type { Any } from './random-schemas.ts';

export interface Edit {
  readonly name: string;
  readonly schema: Any;
  readonly stored: unknown;
  readonly change: (value: Any) => unknown;
  /** The value that must be stored. Without it, only a refusal is right. */
  readonly expected?: unknown;
  /** The reason why the client refuses the edit, although it has an expected value. */
  readonly refusal?: string;
}

const grant = z.object({ user: z.string(), role: z.string() });
const grants = z.array(grant);
const [ann, bob, eve] = [
  { user: 'ann', role: 'reader', note: 'new' },
  { user: 'bob', role: 'admin', expires: 2030 },
  { user: 'eve', role: 'guest' },
];
const [bobSeen, annSeen] = [grant.parse(bob), grant.parse(ann)];
const bobReads = { user: 'bob', role: 'reader' };
const counter = z.object({ count: z.number() });
const counted = { count: 1, by: 'ann' };
const database = z.object({ host: z.string(), port: z.number().default(5432) });
const config = z.object({ name: z.string(), db: database, grants: grants.default([]) });
const db = { host: 'a', password: 'secret' };
const app = { name: 'app', owner: 'ann', db, grants: [ann, bob] };
const replicas = z
  .object({ primary: z.string(), reader: z.string().optional() })
  .transform((one) => ({ ...one, reader: one.reader ?? one.primary }));
const linked = z.object({ host: z.string() }).transform((one) => ({ ...one, url: `http://${one.host}` }));
const days = ['2024-01-01T00:00:00Z', '2024-01-02T00:00:00Z'];
const visits = z.array(z.object({ user: z.string(), since: z.coerce.date() }));
const visited = days.map((since, i) => ({ user: `u${i}`, since }));
const priced = z.object({
  name: z.string(),
  price: z
    .number()
    .int()
    .transform((cents) => cents / 100),
});
const flags = z.array(z.object({ on: z.boolean() }));
const ark = type({ '+': 'delete', name: 'string', db: { '+': 'delete', host: 'string' } });
const vali = v.object({ name: v.string(), db: v.object({ host: v.string(), port: v.optional(v.number(), 5432) }) });
const [blue, green] = [
  { weight: 100, url: 'b' },
  { weight: 0, url: 'g' },
];
const rebuilt = 'the new object may be the old one, rebuilt';

const withHost = { ...app, db: { ...db, host: 'b' } };
const setHost = (value: Any) => ({ ...value, db: { ...value.db, host: 'b' } });
const editing = (copy: (value: Any) => Any, edit: (value: Any) => unknown) => (value: Any) => {
  const result = copy(value);
  edit(result);
  return result;
};
const same = (value: Any) => value;
const throughJson = (value: Any) => JSON.parse(JSON.stringify(value));

type Row = [name: string, change: Edit['change'], expected?: unknown, refusal?: string];
const rows = (schema: Any, stored: unknown, ...all: Row[]): Edit[] =>
  all.map(([name, change, expected, refusal]) => ({
    name,
    schema,
    stored,
    change,
    expected,
    ...(refusal && { refusal }),
  }));

export const edits: readonly Edit[] = [
  ...rows(
    counter,
    counted,
    ['destructure the root', ({ count }) => ({ count: count + 1 }), { ...counted, count: 2 }],
    ['edit a clone of the root', editing(structuredClone, (one) => one.count++), { ...counted, count: 2 }],
    ['return a literal', () => ({ count: 0 }), { ...counted, count: 0 }],
    ['list the fields of the root', (one) => ({ count: Reflect.ownKeys(one).length + 1 }), { ...counted, count: 2 }],
  ),
  ...rows(
    config,
    app,
    ['assign an inner field', editing(same, (one) => lodash.set(one, 'db.host', 'b')), withHost],
    ['spread an inner object', setHost, withHost],
    ['edit an inner object of a clone', editing(structuredClone, (one) => lodash.set(one, 'db.host', 'b')), withHost],
    [
      'edit the root of a JSON copy',
      editing(throughJson, (one) => lodash.set(one, 'name', 'b')),
      { ...app, name: 'b' },
    ],
    [
      'edit an inner object of a JSON copy',
      editing(throughJson, (one) => lodash.set(one, 'db.host', 'b')),
      withHost,
      rebuilt,
    ],
    ['rebuild an inner object', (one) => ({ ...one, db: { host: 'b', port: one.db.port } }), withHost, rebuilt],
    ['edit with immer', (one) => produce(one, (draft: Any) => void lodash.set(draft, 'db.host', 'b')), withHost],
    ['merge with lodash', (one) => lodash.merge({}, one, { db: { host: 'b' } }), withHost],
    ['set in a deep copy of lodash', (one) => lodash.set(lodash.cloneDeep(one), 'db.host', 'b'), withHost],
    ['Object.assign', (one) => ({ ...one, db: Object.assign({}, one.db, { host: 'b' }) }), withHost],
    ['change a default', (one) => ({ ...one, db: { ...one.db, port: 1 } }), { ...app, db: { ...db, port: 1 } }],
    [
      'drop a default by a rest',
      ({ db: { port: _, ...rest }, ...one }) => ({ ...one, db: { ...rest, host: 'b' } }),
      withHost,
    ],
    [
      'remove an equal inner item',
      (one) => ({ ...one, grants: one.grants.filter((x: Any) => !isDeepStrictEqual(x, bobSeen)) }),
      { ...app, grants: [ann] },
    ],
    [
      'compare beside a spread',
      (one) => ({ ...setHost(one), grants: lodash.without(one.grants, one.grants[1]) }),
      { ...withHost, grants: [ann] },
    ],
  ),
  ...rows(
    grants,
    [ann, bob],
    ['remove by isDeepStrictEqual', (list) => list.filter((x: Any) => !isDeepStrictEqual(x, bobSeen)), [ann]],
    ['unionWith of lodash', (list) => lodash.unionWith(list, [bobSeen, eve], lodash.isEqual), [ann, bob, eve]],
    ['differenceWith of lodash', (list) => lodash.differenceWith(list, [annSeen], lodash.isEqual), [bob]],
    ['append', (list) => [...list, eve], [ann, bob, eve]],
    ['reverse', (list) => list.reverse(), [bob, ann]],
    ['reverse a clone', (list) => structuredClone(list).reverse(), [bob, ann]],
    ['filter a JSON copy', (list) => throughJson(list).slice(1), [bob]],
    [
      'spread one item',
      (list) => list.map((x: Any) => (x.user === 'bob' ? { ...x, role: 'x' } : x)),
      [ann, { ...bob, role: 'x' }],
    ],
    [
      'spread all items after a removal',
      (list) => list.slice(1).map((x: Any) => ({ ...x, user: 'b', role: 'x' })),
      [{ ...bob, user: 'b', role: 'x' }],
    ],
    ['splice with immer', (list) => produce(list, (draft: Any) => void draft.splice(0, 1)), [bob]],
    ['remove the first item and append', (list) => [...list.slice(1), eve], [bob, eve]],
    [
      'use an item as a template',
      (list) => [...list, { ...list[1], user: 'tom' }],
      [ann, bob, { user: 'tom', role: 'admin' }],
    ],
    ['clear', () => [], []],
    ['replace the last item by another', ([first]) => [first, eve], [ann, eve], rebuilt],
    ['rebuild an item', ([first, { user }]) => [first, { user, role: 'x' }], [ann, { ...bob, role: 'x' }], rebuilt],
    ['replace an item by one with its role', (list) => [...list.slice(1), bobReads], [bob, bobReads], rebuilt],
    [
      'spread an item that a comparison finds',
      (list) => list.map((x: Any) => (isDeepStrictEqual(x, bobSeen) ? { ...x, role: 'x' } : x)),
      [ann, { ...bob, role: 'x' }],
      'the marks change the comparison',
    ],
  ),
  ...rows(
    grants,
    [bob, bobReads, { user: 'ann', role: 'admin' }],
    ['rebuild and move an item without a unique field', ([{ user }, ...others]) => [...others, { user, role: 'x' }]],
  ),
  ...rows(
    flags,
    [
      { on: true, id: 1 },
      { on: false, id: 2 },
    ],
    [
      'toggle items so that they look swapped',
      (list) => list.map((x: Any) => ({ ...x, on: !x.on })),
      [
        { on: false, id: 1 },
        { on: true, id: 2 },
      ],
    ],
  ),
  ...rows(
    replicas,
    { primary: 'a' },
    ['change the source of a fallback', (one) => ({ ...one, primary: 'b' }), { primary: 'b' }],
    ['set a fallback', (one) => ({ ...one, reader: 'b' }), { primary: 'a', reader: 'b' }],
  ),
  ...rows(
    z.array(replicas),
    [{ primary: 'a' }, { primary: 'b' }],
    [
      'change the source of a fallback in a shifted item',
      (list) => list.slice(1).map((one: Any) => ({ ...one, primary: 'c' })),
      [{ primary: 'c' }],
    ],
  ),
  ...rows(
    linked,
    { host: 'a' },
    ['spread beside a computed field', (one) => ({ ...one, host: 'b' }), { host: 'b' }],
    ['set a computed field', (one) => ({ ...one, url: 'x' })],
  ),
  ...rows(
    z.array(z.coerce.date()),
    days,
    ['append a date', (list) => [...list, new Date(0)], [...days, new Date(0).toISOString()]],
    ['remove a date', (list) => list.slice(1), days.slice(1)],
  ),
  ...rows(
    visits,
    visited,
    [
      'remove an equal item with a date',
      (list) => list.filter((x: Any) => !isDeepStrictEqual(x, visits.parse(visited)[0])),
      visited.slice(1),
    ],
    [
      'rebuild an item with a date',
      ([x, y]) => [{ user: 'a', since: x.since }, y],
      [{ ...visited[0], user: 'a' }, visited[1]],
    ],
  ),
  ...rows(
    priced,
    { name: 'a', price: 1500 },
    ['edit beside a converted field', (one) => ({ ...one, name: 'b' }), { name: 'b', price: 1500 }],
    ['edit a converted field', (one) => ({ ...one, price: 20 })],
  ),
  ...rows(
    grants.transform((list) => lodash.sortBy(list, 'user')),
    [bob, ann],
    ['remove from a sorted list', (list) => list.slice(1), [bob]],
    ['leave a sorted list alone', (list) => list, [bob, ann]],
    ['spread an item of a sorted list', ([a, b]) => [{ ...a, role: 'x' }, b], [{ ...ann, role: 'x' }, bob]],
    ['append to a sorted list', (list) => [...list, eve], [bob, ann, eve]],
  ),
  ...rows(
    z.array(z.object({ at: z.coerce.date(), done: z.boolean() })).transform((list) => lodash.sortBy(list, 'at')),
    days.toReversed().map((at, job) => ({ at, done: false, job })),
    [
      'spread an item of a list that is sorted by date',
      ([first, second]) => [{ ...first, done: true }, second],
      [
        { at: days[0], done: true, job: 1 },
        { at: days[1], done: false, job: 0 },
      ],
    ],
  ),
  ...rows(
    z
      .object({ port: z.number(), hosts: z.array(z.string()) })
      .transform((one) => ({ ...one, primary: one.hosts[0], hosts: one.hosts.toSorted() })),
    { port: 1, hosts: ['c', 'b', 'a'] },
    ['spread beside a sorted list', (one) => ({ ...one, port: 2 }), { port: 2, hosts: ['c', 'b', 'a'] }],
    ['remove a sorted text', (one) => ({ ...one, hosts: one.hosts.slice(1) }), { port: 1, hosts: ['c', 'b'] }],
  ),
  ...rows(
    z.object({ count: z.number(), log: grants.transform((list) => list.toReversed()) }),
    { count: 1, log: [ann, bob, eve] },
    ['spread beside a reversed list', (one) => ({ ...one, count: 2 }), { count: 2, log: [ann, bob, eve] }],
    ['shorten a reversed list', (one) => ({ ...one, log: one.log.slice(0, 2) }), { count: 1, log: [bob, eve] }],
  ),
  ...rows(
    z.record(z.string(), grant),
    { a: ann, b: bob },
    ['rename a key', ({ a, b }) => ({ c: a, b }), { c: ann, b: bob }],
    [
      'mapValues of lodash',
      (all) => lodash.mapValues(all, (x) => ({ ...x, role: 'x' })),
      { a: { ...ann, role: 'x' }, b: { ...bob, role: 'x' } },
    ],
  ),
  ...rows(z.object({ tags: z.array(z.string().toLowerCase()) }), { tags: ['A'] }, [
    'append a normalized text',
    ({ tags }) => ({ tags: [...tags, 'B'] }),
    { tags: ['A', 'B'] },
  ]),
  ...rows(z.object({ level: z.number().transform((n) => Math.min(n, 9)) }), { level: 1 }, [
    'exceed a clamp',
    () => ({ level: 12 }),
    { level: 12 },
  ]),
  ...rows(z.looseObject({ db: z.looseObject({ host: z.string() }) }), { db }, [
    'edit a JSON copy with a loose schema',
    editing(throughJson, (one) => lodash.set(one, 'db.host', 'b')),
    { db: withHost.db },
  ]),
  ...rows(
    z.array(linked),
    [{ host: 'a' }],
    [
      'append an item with a placeholder for a computed field',
      (list) => [...list, { host: 'b', url: '' }],
      [{ host: 'a' }, { host: 'b', url: '' }],
    ],
  ),
  ...rows(
    z.array(
      z
        .object({ id: z.number(), time_out: z.number().default(3) })
        .transform(({ id, time_out }) => ({ id, timeout: time_out })),
    ),
    [],
    ['append an item with a renamed field', () => [{ id: 1, timeout: 5 }]],
  ),
  ...rows(
    z.record(z.string(), z.object({ weight: z.number() })),
    { blue, green },
    [
      'rebuild objects so that they look swapped',
      () => ({ blue: { weight: 0 }, green: { weight: 100 } }),
      { blue: { ...blue, weight: 0 }, green: { ...green, weight: 100 } },
      rebuilt,
    ],
    [
      'replace a key by another with an equal object',
      (all) => ({ green: all.green, red: { weight: 100 } }),
      { green, red: { weight: 100 } },
      rebuilt,
    ],
    [
      'keep the former version under another key',
      (all) => ({ ...all, old: all.blue, blue: { ...all.blue, weight: 1 } }),
      { blue: { ...blue, weight: 1 }, green, old: blue },
    ],
    [
      'keep a copy of the former version',
      (all) => ({ ...all, old: { ...all.blue }, blue: { ...all.blue, weight: 1 } }),
      { blue: { ...blue, weight: 1 }, green, old: blue },
    ],
    [
      'move an object, and put a new one under its key',
      (all) => ({ ...all, old: all.blue, blue: { weight: 1 } }),
      { blue: { weight: 1 }, green, old: blue },
    ],
    [
      'filter the fields of a spread',
      (all) => ({ ...all, blue: lodash.pickBy({ ...all.blue, weight: 1 }, Boolean) }),
      { blue: { ...blue, weight: 1 }, green },
    ],
  ),
  ...rows(
    z.array(counter),
    [counted, { count: 2, by: 'bob' }],
    ['rebuild items so that they look shifted', (list) => list.map(({ count }: Any) => ({ count: count + 1 }))],
  ),
  ...rows(z.object({ lock: visits.element }), { lock: { user: 'a', since: 1e12 } }, [
    'replace an object that has only a converted field',
    () => ({ lock: { user: 'b', since: new Date(0) } }),
    { lock: { user: 'b', since: new Date(0).toISOString() } },
  ]),
  ...rows(
    config,
    app,
    ['parse the result', (one) => config.parse(setHost(one)), withHost, rebuilt],
    [
      'list the fields of an inner object of a clone',
      editing(structuredClone, (one) => {
        for (const name in one.db) one.db[name] = one.db[name].valueOf();
        one.db.host = 'b';
      }),
      withHost,
      'the marks disturb the function',
    ],
  ),
  ...rows(
    z.array(z.array(z.coerce.number())),
    [['1'], ['3']],
    [
      'append to an inner list with converted items',
      (lists) => lists.map((list: Any) => [...list, 2]),
      [
        [1, 2],
        [3, 2],
      ],
      'the schema may have reordered the lists',
    ],
  ),
  ...rows(
    z.array(z.string()).transform(lodash.compact),
    ['a', ''],
    [
      'append to a list that the schema filters',
      (list) => [...list, 'b'],
      ['a', 'b'],
      'the hidden items would be lost',
    ],
  ),
  ...rows(
    z.array(z.object({ id: z.number(), grant })),
    [{ id: 1, grant: bob }],
    [
      'replace an item by one with an equal inner object',
      () => [{ id: 2, grant: bobSeen }],
      [{ id: 2, grant: bobSeen }],
      rebuilt,
    ],
  ),
  ...rows(
    grants,
    [bob, ann],
    ['append an item that equals the removed one', (list) => [...list.slice(1), bobSeen], [ann, bobSeen], rebuilt],
  ),
  ...rows(z.object({ open: counter, closed: z.array(counter) }), { open: counted, closed: [] }, [
    'archive a changed copy, and start with equal values',
    (one) => ({ open: { count: 1 }, closed: [{ ...one.open, count: 9 }] }),
    { open: { count: 1 }, closed: [{ ...counted, count: 9 }] },
  ]),
  ...rows(
    z.array(counter),
    [counted],
    [
      'insert an item, and number all items',
      (list) => [{}, ...list].map((one, i) => ({ ...one, count: i + 1 })),
      [{ count: 1 }, { ...counted, count: 2 }],
    ],
  ),
  ...rows(
    z.array(z.object({ name: z.string(), on: z.boolean().default(true) })),
    [{ name: 'a' }, { name: 'b', on: true }, { name: 'c' }],
    [
      'remove an item, and add one that names a default',
      (list) => [...list.slice(1), { name: 'd', on: true }],
      [{ name: 'b', on: true }, { name: 'c' }, { name: 'd', on: true }],
    ],
    [
      'spread items of which only one stores its default',
      (list) => list.map((x: Any) => ({ ...x, name: `${x.name}2` })),
      [{ name: 'a2' }, { name: 'b2', on: true }, { name: 'c2' }],
    ],
    [
      'spread and reverse such items',
      (list) =>
        list
          .slice(1)
          .reverse()
          .map((x: Any) => ({ ...x, name: `${x.name}2` })),
      [{ name: 'c2' }, { name: 'b2', on: true }],
    ],
  ),
  ...rows(
    z.object({ open: z.array(database), done: z.array(z.object({ host: z.string(), port: z.number() })) }),
    { open: [{ host: 'a' }], done: [] },
    [
      'move a changed item to a list that lacks its default',
      ({ open }) => ({ open: [], done: [{ ...open[0], host: 'b' }] }),
      { open: [], done: [{ host: 'b', port: 5432 }] },
    ],
  ),
  ...rows(
    grants,
    [bob, bobReads],
    [
      'move an item of a JSON copy, and change all its values',
      (list) => editing(throughJson, (copy) => copy.push(Object.assign(copy.shift(), eve)))(list),
      [bobReads, { ...bob, ...eve }],
      rebuilt,
    ],
  ),
  ...rows(
    z.record(z.string(), grant),
    { a: ann, b: bob },
    ['replace an entry by another', (all) => ({ ...all, b: eve }), { a: ann, b: eve }, rebuilt],
    ['remove an entry, and add one with its role', ({ b }) => ({ b, c: bobReads }), { b: bob, c: bobReads }, rebuilt],
    [
      'pick the fields of an entry',
      (all) => ({ ...all, b: { ...lodash.pick(all.b, 'user'), role: 'x' } }),
      { a: ann, b: { ...bob, role: 'x' } },
      rebuilt,
    ],
  ),
  ...rows(z.object({ db: database.partial() }), { db }, [
    'reset an inner object',
    () => ({ db: {} }),
    { db: {} },
    rebuilt,
  ]),
  ...rows(z.object({ db: z.union([database, z.object({ file: z.string() })]) }), { db }, [
    'switch to another member of a union',
    () => ({ db: { file: 'f' } }),
    { db: { file: 'f' } },
    rebuilt,
  ]),
  ...rows(
    z.array(priced).transform((list) => lodash.sortBy(list, 'name')),
    [],
    [
      'add converted items to a sorted list',
      () => [
        { name: 'b', price: 100 },
        { name: 'a', price: 10_000 },
      ],
    ],
  ),
  ...rows(z.object({ now: replicas, before: z.array(replicas) }), { now: { primary: 'a' }, before: [] }, [
    'keep the former version of an object with a computed field',
    ({ now, before }) => ({ now: { ...now, primary: 'b' }, before: [...before, now] }),
    { now: { primary: 'b' }, before: [{ primary: 'a' }] },
  ]),
  ...rows(
    z.object({ main: z.object({ db: replicas.prefault({ primary: 'a' }), port: z.number().default(1) }).prefault({}) }),
    {},
    ['leave a default section alone', (one) => structuredClone(one), {}],
    ['spread a default section', ({ main }) => ({ main: { ...main, port: 2 } }), { main: { port: 2 } }],
    [
      'edit the source of a computed field in a default section',
      (one) => lodash.set(one, 'main.db.primary', 'b'),
      { main: { db: { primary: 'b' } } },
    ],
    [
      'spread the source of a computed field in a default section',
      ({ main }) => ({ main: { ...main, db: { ...main.db, primary: 'b' } } }),
      { main: { db: { primary: 'b' } } },
    ],
  ),
  ...rows(z.object({ db: database.default({ host: 'a', port: 1 }) }), {}, [
    'edit a default section whose fields have other defaults',
    (one) => lodash.set(one, 'db.host', 'b'),
    { db: { host: 'b', port: 1 } },
  ]),
  ...rows(
    z.array(z.union([z.string().transform((host) => ({ host, port: 1 })), database])),
    ['a', 'b'],
    ['edit an item in its short form', (list) => lodash.set(list, '0.port', 2), [{ host: 'a', port: 2 }, 'b']],
  ),
  ...rows(
    z.record(z.string(), z.object({ env: z.record(z.string(), z.string()).default({}) })),
    { a: { env: { x: '1' } }, b: {} },
    [
      'swap an object with one that has a default section',
      ({ a, b }) => ({ a: b, b: a }),
      { a: {}, b: { env: { x: '1' } } },
    ],
  ),
  ...rows(
    z.array(linked),
    [{ host: 'a' }],
    ['change a computed field of a copy', ([one]) => [{ ...one, url: 'http://b' }]],
    [
      'edit a JSON copy beside a computed field',
      (list) => lodash.set(throughJson(list), '0.host', 'b'),
      [{ host: 'b' }],
    ],
  ),
  ...rows(
    v.object({ db: v.optional(v.object({ host: v.optional(v.string(), 'a'), port: v.optional(v.number(), 1) }), {}) }),
    {},
    ['spread a default section of Valibot', setHost, { db: { host: 'b' } }],
  ),
  ...rows(z.object({ all: z.array(replicas).prefault([{ primary: 'a' }]) }), {}, [
    'edit an item of a default list',
    (one) => lodash.set(one, 'all.0.primary', 'b'),
    { all: [{ primary: 'b' }] },
  ]),
  ...rows(
    z.array(z.object({ id: z.string() }).and(replicas)),
    ['a', 'b'].map((id) => ({ id, primary: id })),
    [
      'shorten a JSON copy, and edit the source of a computed field',
      (list) => lodash.set(throughJson(list).slice(1), '0.primary', 'c'),
      [{ id: 'b', primary: 'c' }],
      rebuilt,
    ],
  ),
  ...rows(
    z.array(replicas),
    [{ primary: 'a' }, { primary: 'b' }],
    [
      'shorten a JSON copy, and edit the only stored field',
      (list) => lodash.set(throughJson(list).slice(1), '0.primary', 'c'),
      [{ primary: 'c' }],
      rebuilt,
    ],
  ),
  ...rows(z.object({ db: database.catch({ host: 'fallback', port: 1 }) }), { db: { host: 'a', port: 'auto' } }, [
    'repair one field of an object that reads as its fallback',
    (one) => ({ db: { ...one.db, port: 2 } }),
  ]),
  ...rows(ark, app, ['spread with ArkType', setHost, withHost]),
  ...rows(vali, app, ['spread with Valibot', setHost, withHost]),
];

export type Outcome = 'right' | 'refused' | 'wrong';

/** @param stored is undefined after a refusal */
export function outcomeOf({ expected }: Edit, stored: unknown): Outcome {
  if (stored === undefined) return expected === undefined ? 'right' : 'refused';
  return isDeepStrictEqual(stored, expected) ? 'right' : 'wrong';
}
