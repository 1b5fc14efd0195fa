// Edits of lists whose items have unknown fields.
import { isDeepStrictEqual } from 'node:util';
import { produce } from 'immer';
import lodash from 'lodash';
import { z } from 'zod';
import type { Any } from '../random-schemas.ts';
import { type Edit, rows } from './edit.ts';
import {
  ann,
  annSeen,
  bob,
  bobReads,
  bobSeen,
  counted,
  counter,
  editing,
  eve,
  grant,
  grants,
  rebuilt,
  throughJson,
} from './fixtures.ts';

const flags = z.array(z.object({ on: z.boolean() }));

export const listEdits: readonly Edit[] = [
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
    z.array(counter),
    [counted, { count: 2, by: 'bob' }],
    ['rebuild items so that they look shifted', (list) => list.map(({ count }: Any) => ({ count: count + 1 }))],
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
    grants,
    [bob, bobReads],
    [
      'move an item of a JSON copy, and change all its values',
      (list) => editing(throughJson, (copy) => copy.push(Object.assign(copy.shift(), eve)))(list),
      [bobReads, { ...bob, ...eve }],
      rebuilt,
    ],
  ),
];
