// Edits of objects that have unknown fields.
import { isDeepStrictEqual } from 'node:util';
import { type } from 'arktype';
import { produce } from 'immer';
import lodash from 'lodash';
import * as v from 'valibot';
import { z } from 'zod';
import type { Any } from '../random-schemas.ts';
import { type Edit, rows } from './edit.ts';
import { ann, bob, bobSeen, counted, counter, database, editing, grants, setHost, throughJson } from './fixtures.ts';

const config = z.object({ name: z.string(), db: database, grants: grants.default([]) });
const db = { host: 'a', password: 'secret' };
const app = { name: 'app', owner: 'ann', db, grants: [ann, bob] };
const ark = type({ '+': 'delete', name: 'string', db: { '+': 'delete', host: 'string' } });
const vali = v.object({ name: v.string(), db: v.object({ host: v.string(), port: v.optional(v.number(), 5432) }) });
const withHost = { ...app, db: { ...db, host: 'b' } };
const same = (value: Any) => value;

export const objectEdits: readonly Edit[] = [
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
    ['edit an inner object of a JSON copy', editing(throughJson, (one) => lodash.set(one, 'db.host', 'b')), withHost],
    ['rebuild an inner object', (one) => ({ ...one, db: { host: 'b', port: one.db.port } }), withHost],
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
    config,
    app,
    ['parse the result', (one) => config.parse(setHost(one)), withHost],
    [
      'list the fields of an inner object of a clone',
      editing(structuredClone, (one) => {
        for (const name in one.db) one.db[name] = one.db[name].valueOf();
        one.db.host = 'b';
      }),
      withHost,
    ],
  ),
  ...rows(z.looseObject({ db: z.looseObject({ host: z.string() }) }), { db }, [
    'edit a JSON copy with a loose schema',
    editing(throughJson, (one) => lodash.set(one, 'db.host', 'b')),
    { db: withHost.db },
  ]),
  ...rows(z.object({ open: counter, closed: z.array(counter) }), { open: counted, closed: [] }, [
    'archive a changed copy, and start with equal values',
    (one) => ({ open: { count: 1 }, closed: [{ ...one.open, count: 9 }] }),
    { open: counted, closed: [{ count: 9 }] },
  ]),
  ...rows(z.object({ db: database.partial() }), { db }, [
    'reset an inner object',
    () => ({ db: {} }),
    { db: { password: 'secret' } },
  ]),
  ...rows(z.object({ db: z.union([database, z.object({ file: z.string() })]) }), { db }, [
    'switch to another member of a union',
    () => ({ db: { file: 'f' } }),
    { db: { file: 'f', password: 'secret' } },
  ]),
  ...rows(ark, app, ['spread with ArkType', setHost, withHost]),
  ...rows(vali, app, ['spread with Valibot', setHost, withHost]),
];
