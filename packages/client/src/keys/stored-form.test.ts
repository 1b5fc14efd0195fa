import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import type { Any } from '../testing/random-schemas.ts';
import { updateValue } from '../testing/update-value.ts';
import { isConverted, isRespelled, storedItemsOf } from './stored-form.ts';

const day = (text: string) => new Date(`${text}T00:00:00Z`);

test('a part is converted if the output lacks anything of it, and respelled if only its text differs', () => {
  const cases: [stored: unknown, read: unknown, isConverted: boolean, isRespelled: boolean][] = [
    [null, 1, false, false],
    [{ a: 1 }, { a: 1 }, false, false],
    [1, '1', true, false],
    ['1', 1, true, true],
    [' A', 'a', true, true],
    ['a', ['a'], true, false],
    [['a'], 'a', true, false],
    [[' B', null, 'a'], ['a', 'b'], false, false],
    [['a', 'b'], ['a'], true, false],
    ['2020-01-02', day('2020-01-02'), true, true],
    ['2020-01-02', day('2020-01-03'), true, false],
  ];
  for (const [stored, read, ...expected] of cases)
    assert.deepEqual([isConverted(stored, read), isRespelled(stored, read)], expected, JSON.stringify([stored, read]));
});

test('the items of a sorted list find their stored items by a unique field, and none in doubt', () => {
  const cases: [stored: unknown[], read: unknown[], order?: number[]][] = [
    [
      ['B', 'a'],
      ['a', 'b'],
      [1, 0],
    ],
    [
      ['1', '2'],
      [10, 20],
      [0, 1],
    ],
    [['a', 'a'], ['a']],
    [[{ a: 1 }], [{ a: 2 }], [0]],
    [
      [
        { id: 1, n: 1 },
        { id: 2, n: 2 },
      ],
      [
        { id: 1, n: 10 },
        { id: 2, n: 20 },
      ],
      [0, 1],
    ],
    [
      [
        { id: 2, x: 0 },
        { id: 1, x: 0 },
      ],
      [{ id: 1 }, { id: 2 }],
      [1, 0],
    ],
    [
      [{ at: '2021-01-01' }, { at: '2020-01-01' }],
      [{ at: day('2020-01-01') }, { at: day('2021-01-01') }],
      [1, 0],
    ],
    [
      [
        { a: 1, b: 1 },
        { a: 2, b: 2 },
      ],
      [
        { a: 2, b: 1 },
        { a: 1, b: 2 },
      ],
    ],
    [
      [{ n: 1 }, { n: 2 }],
      [{ n: 10 }, { n: 20 }],
    ],
  ];
  for (const [stored, read, order] of cases)
    assert.deepEqual(
      storedItemsOf(stored, read),
      order?.map((i) => stored[i]),
      JSON.stringify(stored),
    );
});

test('an edit within a default section stores only the fields that the schema needs to read it', async () => {
  const host = z.object({ name: z.string(), port: z.number().default(80) });
  const section = z.object({ main: host, others: z.array(host), retries: z.number().default(3) });
  const fallback = { main: { name: 'a', port: 80 }, others: [{ name: 'b', port: 80 }], retries: 3 };
  const schema = z.object({ db: section.default(fallback) });
  const change = ({ db }: Any) => ({ db: { ...db, main: { ...db.main, name: 'c' } } });
  assert.deepEqual(await updateValue(schema, {}, change), { db: { main: { name: 'c' }, others: [{ name: 'b' }] } });
  assert.deepEqual(await updateValue(schema, {}, (value) => value), {});
});
