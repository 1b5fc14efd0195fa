// Edits of values with fields that the schema computes.
import lodash from 'lodash';
import { z } from 'zod';
import type { Any } from '../random-schemas.ts';
import { type Edit, rows } from './edit.ts';
import { replicas, throughJson } from './fixtures.ts';

const linked = z.object({ host: z.string() }).transform((one) => ({ ...one, url: `http://${one.host}` }));
const setOrCopied = 'the function may have set the computed value, or copied it';

export const computedEdits: readonly Edit[] = [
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
    z.array(linked),
    [{ host: 'a' }],
    [
      'append an item with a placeholder for a computed field',
      (list) => [...list, { host: 'b', url: '' }],
      [{ host: 'a' }, { host: 'b', url: '' }],
    ],
  ),
  ...rows(z.object({ now: replicas, before: z.array(replicas) }), { now: { primary: 'a' }, before: [] }, [
    'keep the former version of an object with a computed field',
    ({ now, before }) => ({ now: { ...now, primary: 'b' }, before: [...before, now] }),
    { now: { primary: 'b' }, before: [{ primary: 'a' }] },
  ]),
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
    z.array(z.object({ id: z.string() }).and(replicas)),
    ['a', 'b'].map((id) => ({ id, primary: id })),
    [
      'shorten a JSON copy, and edit the source of a computed field',
      (list) => lodash.set(throughJson(list).slice(1), '0.primary', 'c'),
      [{ id: 'b', primary: 'c' }],
    ],
  ),
  ...rows(
    z.array(replicas),
    [{ primary: 'a' }, { primary: 'b' }],
    [
      'shorten a JSON copy, and edit the only stored field',
      (list) => lodash.set(throughJson(list).slice(1), '0.primary', 'c'),
      [{ primary: 'c' }],
    ],
  ),
  ...rows(
    z.array(replicas),
    [{ primary: 'a' }, { primary: 'b' }],
    [
      'move an item to the end, and edit its only stored field',
      ([x, y]) => [y, { ...x, primary: 'c' }],
      [{ primary: 'b' }, { primary: 'c' }],
      setOrCopied,
    ],
    [
      'remove an item, and add one that names its computed value',
      ([, y]) => [y, { primary: 'c', reader: 'a' }],
      [{ primary: 'b' }, { primary: 'c', reader: 'a' }],
      setOrCopied,
    ],
    [
      'keep an item, and add one that names its computed value',
      (list) => [...list, { primary: 'c', reader: 'a' }],
      [{ primary: 'a' }, { primary: 'b' }, { primary: 'c', reader: 'a' }],
    ],
  ),
  ...rows(
    z.array(z.object({ id: z.number() }).and(replicas)),
    [
      { id: 1, primary: 'a' },
      { id: 2, primary: 'b' },
    ],
    [
      'move an item to the end, and edit the source of a computed field',
      ([x, y]) => [y, { ...x, primary: 'c' }],
      [
        { id: 2, primary: 'b' },
        { id: 1, primary: 'c' },
      ],
    ],
    [
      'edit all stored fields of an item with a computed field',
      ([x, y]) => [{ ...x, id: 3, primary: 'c' }, y],
      [
        { id: 3, primary: 'c' },
        { id: 2, primary: 'b' },
      ],
      setOrCopied,
    ],
  ),
  ...rows(
    z.array(replicas),
    [{ primary: 'a' }, { primary: 'b', reader: 'a' }],
    [
      'edit items that store and compute the same value',
      (list) => list.map((one: Any) => ({ ...one, primary: `${one.primary}2` })),
      [{ primary: 'a2' }, { primary: 'b2', reader: 'a' }],
      setOrCopied,
    ],
  ),
];
