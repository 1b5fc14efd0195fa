// Edits of values that the schema converts, sorts or filters.
import { isDeepStrictEqual } from 'node:util';
import lodash from 'lodash';
import { z } from 'zod';
import type { Any } from '../random-schemas.ts';
import { type Edit, rows } from './edit.ts';
import { ann, bob, database, eve, grants } from './fixtures.ts';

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

export const conversionEdits: readonly Edit[] = [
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
    ['remove from a sorted list', (list) => list.slice(1)],
    ['leave a sorted list alone', (list) => list, [bob, ann]],
    ['spread an item of a sorted list', ([a, b]) => [{ ...a, role: 'x' }, b]],
    ['append to a sorted list', (list) => [...list, eve]],
  ),
  ...rows(
    z.array(z.object({ at: z.coerce.date(), done: z.boolean() })).transform((list) => lodash.sortBy(list, 'at')),
    days.toReversed().map((at, job) => ({ at, done: false, job })),
    ['spread an item of a list that is sorted by date', ([first, second]) => [{ ...first, done: true }, second]],
  ),
  ...rows(
    z
      .object({ port: z.number(), hosts: z.array(z.string()) })
      .transform((one) => ({ ...one, primary: one.hosts[0], hosts: one.hosts.toSorted() })),
    { port: 1, hosts: ['c', 'b', 'a'] },
    ['spread beside a sorted list', (one) => ({ ...one, port: 2 }), { port: 2, hosts: ['c', 'b', 'a'] }],
    ['remove a sorted text', (one) => ({ ...one, hosts: one.hosts.slice(1) })],
  ),
  ...rows(
    z.object({ count: z.number(), log: grants.transform((list) => list.toReversed()) }),
    { count: 1, log: [ann, bob, eve] },
    ['spread beside a reversed list', (one) => ({ ...one, count: 2 }), { count: 2, log: [ann, bob, eve] }],
    ['shorten a reversed list', (one) => ({ ...one, log: one.log.slice(0, 2) })],
  ),
  ...rows(z.object({ tags: z.array(z.string().toLowerCase()) }), { tags: ['A'] }, [
    'append a normalized text',
    ({ tags }) => ({ tags: [...tags, 'B'] }),
  ]),
  ...rows(z.object({ level: z.number().transform((n) => Math.min(n, 9)) }), { level: 1 }, [
    'exceed a clamp',
    () => ({ level: 12 }),
  ]),
  ...rows(
    z.array(
      z
        .object({ id: z.number(), time_out: z.number().default(3) })
        .transform(({ id, time_out }) => ({ id, timeout: time_out })),
    ),
    [],
    ['append an item with a renamed field', () => [{ id: 1, timeout: 5 }]],
  ),
  ...rows(z.object({ lock: visits.element }), { lock: { user: 'a', since: 1e12 } }, [
    'replace an object that has only a converted field',
    () => ({ lock: { user: 'b', since: new Date(0) } }),
    { lock: { user: 'b', since: new Date(0).toISOString() } },
  ]),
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
    ],
  ),
  ...rows(
    z.array(z.string()).transform(lodash.compact),
    ['a', ''],
    ['append to a list that the schema filters', (list) => [...list, 'b']],
  ),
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
  ...rows(
    z.array(z.union([z.string().transform((host) => ({ host, port: 1 })), database])),
    ['a', 'b'],
    ['edit an item in its short form', (list) => lodash.set(list, '0.port', 2), [{ host: 'a', port: 2 }, 'b']],
  ),
  ...rows(z.object({ db: database.catch({ host: 'fallback', port: 1 }) }), { db: { host: 'a', port: 'auto' } }, [
    'repair one field of an object that reads as its fallback',
    (one) => ({ db: { ...one.db, port: 2 } }),
  ]),
];
