import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { decodeConfStateJson, encodeConfStateJson } from './conf-state.ts';

const empty = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

test('a configuration is stored as in etcd, without its empty lists', () => {
  const joint = {
    voters: [1n, 2n ** 64n - 1n],
    learners: [2n],
    votersOutgoing: [3n],
    learnersNext: [4n],
    autoLeave: true,
  };
  for (const [state, text] of [
    [{ ...empty, voters: [1n] }, '{"voters":[1],"auto_leave":false}'],
    [
      joint,
      '{"voters":[1,18446744073709551615],"learners":[2],"voters_outgoing":[3],"learners_next":[4],"auto_leave":true}',
    ],
  ] as const) {
    assert.equal(utf8FromBytes(encodeConfStateJson(state)), text);
    assert.deepEqual(decodeConfStateJson(utf8ToBytes(text)), state);
  }
  assert.deepEqual(decodeConfStateJson(utf8ToBytes('{"voters":null}')), empty);
});

test('a malformed configuration is rejected', () => {
  for (const text of ['', '[]', '{"voters":1}', '{"voters":["1"]}'])
    assert.throws(() => decodeConfStateJson(utf8ToBytes(text)), { code: 'membership/bad-conf-state' }, text);
});
