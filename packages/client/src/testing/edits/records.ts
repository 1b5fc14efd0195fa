// Edits of records whose entries have unknown fields.
import lodash from 'lodash';
import { z } from 'zod';
import { type Edit, rows } from './edit.ts';
import { ann, bob, bobReads, eve, grant } from './fixtures.ts';

const [blue, green] = [
  { weight: 100, url: 'b' },
  { weight: 0, url: 'g' },
];

export const recordEdits: readonly Edit[] = [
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
  ...rows(
    z.record(z.string(), z.object({ weight: z.number() })),
    { blue, green },
    [
      'rebuild objects so that they look swapped',
      () => ({ blue: { weight: 0 }, green: { weight: 100 } }),
      { blue: { ...blue, weight: 0 }, green: { ...green, weight: 100 } },
    ],
    ['replace a key by another with an equal object', (all) => ({ green: all.green, red: { weight: 100 } })],
    [
      'keep the former version under another key',
      (all) => ({ ...all, old: all.blue, blue: { ...all.blue, weight: 1 } }),
      { blue: { ...blue, weight: 1 }, green, old: blue },
    ],
    [
      'keep a copy of the former version',
      (all) => ({ ...all, old: { ...all.blue }, blue: { ...all.blue, weight: 1 } }),
      { blue: { ...blue, weight: 1 }, green, old: { weight: 100 } },
    ],
    [
      'move an object, and put a new one under its key',
      (all) => ({ ...all, old: all.blue, blue: { weight: 1 } }),
      { blue: { ...blue, weight: 1 }, green, old: blue },
    ],
    [
      'filter the fields of a spread',
      (all) => ({ ...all, blue: lodash.pickBy({ ...all.blue, weight: 1 }, Boolean) }),
      { blue: { ...blue, weight: 1 }, green },
    ],
  ),
  ...rows(
    z.record(z.string(), grant),
    { a: ann, b: bob },
    ['replace an entry by another', (all) => ({ ...all, b: eve }), { a: ann, b: { ...bob, ...eve } }],
    ['remove an entry, and add one with its role', ({ b }) => ({ b, c: bobReads })],
    [
      'pick the fields of an entry',
      (all) => ({ ...all, b: { ...lodash.pick(all.b, 'user'), role: 'x' } }),
      { a: ann, b: { ...bob, role: 'x' } },
    ],
  ),
];
