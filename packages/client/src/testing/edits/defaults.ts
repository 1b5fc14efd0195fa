// Edits of values with defaults.
import lodash from 'lodash';
import * as v from 'valibot';
import { z } from 'zod';
import type { Any } from '../random-schemas.ts';
import { type Edit, rows } from './edit.ts';
import { database, replicas, setHost } from './fixtures.ts';

export const defaultEdits: readonly Edit[] = [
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
      ['a2', 'b2', 'c2'].map((name) => ({ name, on: true })),
    ],
  ),
  ...rows(
    z.array(database),
    [{ host: 'a' }],
    [
      'copy all items, and add one that names a default',
      (list) => [...structuredClone(list), { host: 'b', port: 5432 }],
      [{ host: 'a' }, { host: 'b', port: 5432 }],
    ],
    [
      'copy an item twice',
      ([item]) => [structuredClone(item), structuredClone(item)],
      [{ host: 'a' }, { host: 'a', port: 5432 }],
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
    z.object({ main: z.object({ db: replicas.prefault({ primary: 'a' }), port: z.number().default(1) }).prefault({}) }),
    {},
    ['leave a default section alone', (one) => structuredClone(one), {}],
    ['spread a default section', ({ main }) => ({ main: { ...main, port: 2 } }), { main: { port: 2 } }],
    [
      'edit the source of a computed field in a default section',
      (one) => lodash.set(one, 'main.db.primary', 'b'),
      { main: { db: { primary: 'b', reader: 'a' } } },
    ],
    [
      'spread the source of a computed field in a default section',
      ({ main }) => ({ main: { ...main, db: { ...main.db, primary: 'b' } } }),
      { main: { db: { primary: 'b', reader: 'a' } } },
    ],
  ),
  ...rows(z.object({ db: database.default({ host: 'a', port: 1 }) }), {}, [
    'edit a default section whose fields have other defaults',
    (one) => lodash.set(one, 'db.host', 'b'),
    { db: { host: 'b', port: 1 } },
  ]),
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
    v.object({ db: v.optional(v.object({ host: v.optional(v.string(), 'a'), port: v.optional(v.number(), 1) }), {}) }),
    {},
    ['spread a default section of Valibot', setHost, { db: { host: 'b' } }],
  ),
  ...rows(z.object({ all: z.array(replicas).prefault([{ primary: 'a' }]) }), {}, [
    'edit an item of a default list',
    (one) => lodash.set(one, 'all.0.primary', 'b'),
    { all: [{ primary: 'b', reader: 'a' }] },
  ]),
];
