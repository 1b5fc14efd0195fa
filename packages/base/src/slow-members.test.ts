import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slowMembersOf } from './slow-members.ts';

const lines = (member: string, cause: string, slow: number, seconds: number) =>
  `quorate_member_delay_seconds{cause="${cause}",member="${member}"} ${seconds}
quorate_member_slow{cause="${cause}",member="${member}"} ${slow}
`;

test('a slow member gets the delay of its own cause', () => {
  const text = lines('a', 'disk', 0, 0.002) + lines('b', 'network', 0, 0.001) + lines('b', 'disk', 1, 0.3004);
  assert.deepEqual(
    slowMembersOf(text).map(({ id, text }) => [id, text]),
    [[0xbn, 'a sync of its log takes 300 ms']],
  );
});

test('unknown causes and invalid ids are ignored', () => {
  assert.deepEqual(slowMembersOf(lines('a', 'toString', 1, 1) + lines('m1', 'disk', 1, 1)), []);
});
