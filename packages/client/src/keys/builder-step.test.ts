import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ScriptedStore } from '../testing/scripted-store.ts';
import { compare } from './compare.ts';
import { op, type Transaction } from './transaction.ts';

type Program = (txn: Transaction<string>) => Promise<unknown>;
const [a, b, condition] = [op.put('a', 'a'), op.put('b', 'b'), compare.missing('c')];

const slips: Readonly<Record<string, Program>> = {
  'an ignored if': (txn) => txn.if(condition) && txn.do(a).commit(),
  'an ignored do': (txn) => txn.do(a) && txn.do(b).commit(),
  'an ignored else': (txn) => txn.else(a) && txn.do(b).commit(),
  'a loop': (txn) => [a, b].map((one) => txn.do(one)) && txn.commit(),
  'an ignored chain': (txn) => txn.if(condition).do(a) && txn.commit(),
  'a later ignored if': (txn) => [txn.do(a), txn.if(condition)][0]?.commit() ?? assert.fail(),
};
for (const [name, program] of Object.entries(slips)) {
  test(`a commit fails after ${name}`, async () => {
    const store = new ScriptedStore();
    await assert.rejects(store.run(program(store.client.transaction())), { name: 'InvalidRequestError' });
    assert.deepEqual(store.exchanges, []);
  });
}

const branches: Readonly<Record<string, Program>> = {
  'one after the other': (txn) =>
    txn
      .do(a)
      .commit()
      .then(() => txn.do(b).commit()),
  'built first': async (txn) => {
    for (const one of [txn.if(condition).do(a), txn.do(b)]) await one.commit();
  },
  'at the same time': (txn) => Promise.all([a, b].map((one) => txn.do(one)).map((one) => one.commit())),
};
for (const [name, program] of Object.entries(branches)) {
  test(`two transactions from one beginning both commit: ${name}`, async () => {
    const store = new ScriptedStore();
    await store.run(program(store.client.transaction()));
    assert.deepEqual(store.values, ['a', 'b']);
  });
}
