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
    ['reverse a clone', (list) => structuredClone(list).reverse()],
    ['filter a JSON copy', (list) => throughJson(list).slice(1)],
    ['spread one item', (list) => list.map((x: Any) => (x.user === 'bob' ? { ...x, role: 'x' } : x))],
    ['spread all items after a removal', (list) => list.slice(1).map((x: Any) => ({ ...x, user: 'b', role: 'x' }))],
    ['splice with immer', (list) => produce(list, (draft: Any) => void draft.splice(0, 1)), [bob]],
    ['remove the first item and append', (list) => [...list.slice(1), eve]],
    [
      'use an item as a template',
      (list) => [...list, { ...list[1], user: 'tom' }],
      [ann, bob, { user: 'tom', role: 'admin' }],
    ],
    ['clear', () => [], []],
    ['replace the last item by another', ([first]) => [first, eve]],
    ['rebuild an item', ([first, { user }]) => [first, { user, role: 'x' }]],
    ['replace an item by one with its role', (list) => [...list.slice(1), bobReads]],
    [
      'spread an item that a comparison finds',
      (list) => list.map((x: Any) => (isDeepStrictEqual(x, bobSeen) ? { ...x, role: 'x' } : x)),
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
    ['toggle items so that they look swapped', (list) => list.map((x: Any) => ({ ...x, on: !x.on }))],
  ),
  ...rows(
    z.array(counter),
    [counted, { count: 2, by: 'bob' }],
    ['rebuild items so that they look shifted', (list) => list.map(({ count }: Any) => ({ count: count + 1 }))],
  ),
  ...rows(
    z.array(z.object({ id: z.number(), grant })),
    [{ id: 1, grant: bob }],
    ['replace an item by one with an equal inner object', () => [{ id: 2, grant: bobSeen }]],
  ),
  ...rows(grants, [bob, ann], ['append an item that equals the removed one', (list) => [...list.slice(1), bobSeen]]),
  ...rows(
    z.array(counter),
    [counted],
    [
      'insert an item, and number all items',
      (list) => [{}, ...list].map((one, i) => ({ ...one, count: i + 1 })),
      [counted, { count: 2 }],
    ],
  ),
  ...rows(
    grants,
    [bob, bobReads],
    [
      'move an item of a JSON copy, and change all its values',
      (list) => editing(throughJson, (copy) => copy.push(Object.assign(copy.shift(), eve)))(list),
    ],
  ),
];
