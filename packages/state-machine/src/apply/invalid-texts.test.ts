import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { NodeClock } from '@quorate/base/node';
import { invalidTextsIn } from './invalid-texts.ts';
import { putOp, TestMachine } from './testing/test-machine.ts';

const { InternalRaftRequest, RequestHeader, PutRequest, AuthUserAddRequest } = etcdserverpb;

test('text that is not UTF-8 is found in the header and in auth requests, but not in keys', () => {
  const bad = 'j\udcfcrgen';
  const textsOf = (username: string, request: Partial<etcdserverpb.InternalRaftRequest>) => {
    const header = RequestHeader.create({ id: 2n ** 63n, username, authRevision: 200 });
    return invalidTextsIn(InternalRaftRequest.encode(InternalRaftRequest.create({ header, ...request })));
  };
  const put = PutRequest.create({ key: Uint8Array.of(0xfc) });
  assert.deepEqual([textsOf('', { put }), textsOf('jürgen', { put }), textsOf(bad, { put })], [[], [], [bad]]);
  assert.deepEqual(textsOf('root', { authUserAdd: AuthUserAddRequest.create({ name: 'u', password: bad }) }), [bad]);
  assert.deepEqual(invalidTextsIn(Uint8Array.of(0xa2, 0x06, 9)), []);
});

test('only a write of keys by a user with a valid name spares the search for invalid text', async () => {
  const machine = await TestMachine.open(new NodeClock());
  const isSpared = (username: string, request: () => unknown) => {
    machine.identity = { username, authRevision: 0 };
    request();
    return machine.applier.hadValidText;
  };
  for (const write of [() => machine.put('a', 'v'), () => machine.txn({ success: [putOp('a'), putOp('b')] })])
    assert.deepEqual(
      [isSpared('', write), isSpared('ann', write), isSpared('j\udcfcrgen', write)],
      [true, true, false],
    );
  assert.equal(
    isSpared('ann', () => machine.grant(1n)),
    false,
  );
});
