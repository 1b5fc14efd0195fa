import assert from 'node:assert/strict';
import { compare, json, op } from '@quorate/client';
import { type ClientRow, methodsOf } from './client-row.ts';
import { repeat, times } from './repeat.ts';

export const transactionRows: readonly ClientRow[] = [
  {
    name: 'transactions with each condition and operation',
    covers: [
      'KeySpace.transaction',
      ...methodsOf('Transaction', 'if', 'do', 'else', 'commit'),
      ...methodsOf('compare', 'exists', 'missing', 'value', 'version', 'createRevision', 'modRevision', 'lease'),
      ...methodsOf('op', 'get', 'range', 'put', 'delete'),
    ],
    size: 50,
    async setUp(client, scene) {
      await scene.fill(scene.size);
      const commit = async (i: number): Promise<void> => {
        const [key, other] = [scene.keyText(i), `${scene.keyText(i)}/other`];
        const { succeeded } = await client
          .transaction()
          .if(compare.exists(key), compare.missing(other), compare.value(key, '!=', ''), compare.lease(key, '=', 0n))
          .if(compare.version(key, '>', 0), compare.createRevision(key, '>', 0), compare.modRevision(key, '>', 0))
          .do(op.put(key, scene.valueText()), op.delete(other), op.range({ prefix: key }))
          .else(op.get(key))
          .commit();
        assert.ok(succeeded);
      };
      return { run: () => repeat(scene.size, commit) };
    },
  },
  {
    name: 'transactions with more operations',
    covers: ['Transaction.do'],
    size: 12,
    setUp(client, scene) {
      const puts = () => times(scene.size, (i) => op.put(scene.keyText(i), scene.valueText()));
      const commit = () =>
        client
          .transaction()
          .do(...puts())
          .commit();
      return { run: () => repeat(10, commit, 1) };
    },
  },
  {
    name: 'atomically on different keys',
    covers: [
      'KeySpace.atomically',
      ...methodsOf('AtomicTransaction', 'namespace', 'withValues', 'get', 'if', 'put', 'update', 'updateStored'),
    ],
    size: 30,
    setUp: (client, scene) => ({
      run: () =>
        repeat(scene.size, (i) =>
          client.atomically(async (tx) => {
            const own = tx.namespace(scene.keyText(i));
            const numbers = own.withValues(json<number>());
            own.if(compare.missing('/lock'));
            own.put('/copy', (await own.get('/count'))?.value ?? '');
            await numbers.update('/count', (count = 0) => count + 1);
            await numbers.updateStored('/total', () => i);
          }),
        ),
    }),
  },
  {
    name: 'atomically with more reads and writes',
    covers: methodsOf('AtomicTransaction', 'get', 'put', 'delete'),
    size: 6,
    setUp: (client, scene) => ({
      run: () =>
        repeat(5, (round) =>
          client.atomically((tx) =>
            repeat(scene.size, async (i) => {
              const key = scene.keyText(round * scene.size + i);
              tx.put(key, (await tx.get(key))?.value ?? scene.valueText());
              tx.delete({ prefix: `${key}/` });
            }),
          ),
        ),
    }),
  },
  {
    name: 'atomically over a larger range',
    covers: methodsOf('AtomicTransaction', 'range', 'count'),
    size: 200,
    async setUp(client, scene) {
      await scene.fill(scene.size);
      const { prefix } = scene;
      return {
        run: () =>
          client.atomically(async (tx) => {
            assert.equal((await tx.range({ prefix })).length, scene.size);
            tx.put('count', String(await tx.count({ prefix })));
          }),
      };
    },
  },
  {
    name: 'atomically on one key, by more callers',
    covers: ['KeySpace.atomically'],
    size: 5,
    setUp(client, scene) {
      const key = scene.keyText(0);
      const increment = () => client.atomically((tx) => tx.update(key, (text = '0') => String(Number(text) + 1)));
      return {
        prepare: () => client.delete(key),
        async run() {
          await repeat(scene.size, increment, scene.size);
          assert.equal((await client.get(key))?.value, String(scene.size));
        },
      };
    },
  },
];
