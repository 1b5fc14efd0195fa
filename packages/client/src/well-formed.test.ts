import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeByteText } from '@quorate/api';
import { compare, json, op } from './index.ts';
import { ScriptedStore } from './testing/scripted-store.ts';
import { requireWellFormedFields } from './well-formed.ts';

const half = 'a😀'.slice(0, 2);
type Client = ScriptedStore['client'];

const calls: Record<string, (client: Client) => unknown> = {
  'the value of put': (client) => client.put('k', half),
  'the value of op.put': (client) => client.transaction().do(op.put('k', half)).commit(),
  'the value of tx.put': (client) => client.atomically((tx) => tx.put('k', half)),
  'the value of update': (client) => client.update('k', () => half),
  'the value of register': (client) => client.register('k', half),
  'the value of elect': (client) => client.elect('k', half),
  'the value of a condition': (client) =>
    client
      .transaction()
      .if(compare.value('k', '=', half))
      .commit(),
  'the key of put': (client) => client.put(half, ''),
  'the key of get': (client) => client.get(half),
  'the key of register': (client) => client.register(half, ''),
  'the prefix of delete': (client) => client.delete({ prefix: half }),
  'the end of a range': (client) => client.range({ from: 'a', to: half }).toArray(),
  'the prefix of a namespace': (client) => client.namespace(half),
  'the key of a watch': (client) => client.watch(half).created,
  'the prefix of a mirror': (client) => client.mirror(half),
  'a key of a mirror': async (client) => (await client.mirror('')).get(half),
  'the name of a lock': (client) => client.lock(half),
  'the name of an election': (client) => client.election(half).leader(),
  'the name of lead': (client) => client.lead(half, () => {}),
  'the key of a run': (client) => client.runCoordinator('runs/').shouldRun(half),
  'the name of a role': (client) => client.auth.addRole(half),
  'a password': (client) => client.auth.addUser('ann', half),
  'the address of a member': (client) => client.cluster.add([`http://${half}`]),
};

for (const [name, call] of Object.entries(calls))
  test(`the client rejects half of a surrogate pair in ${name}`, async () => {
    const store = new ScriptedStore();
    await assert.rejects(store.run(Promise.try(call, store.client)), /half of a surrogate pair/);
    assert.deepEqual(store.values, []);
  });

test('the client rejects half of a surrogate pair in its credentials', () => {
  assert.throws(() => new ScriptedStore({ credentials: { user: 'ann', password: half } }), /half of a surrogate pair/);
});

test('json keeps half of a surrogate pair', () => {
  assert.equal(json().decode(json().encode(half)), half);
});

test('a name that a server has returned for bytes that are not UTF-8 stays usable', () => {
  assert.doesNotThrow(() => requireWellFormedFields({ name: decodeByteText(Uint8Array.of(0x61, 0xe9)) }));
});
