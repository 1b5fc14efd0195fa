import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contestNameOf, countHolders } from './contest.ts';

const queues: Readonly<Record<string, readonly [values: readonly string[], holders: number]>> = {
  'a plain lock has one holder': [['', '', ''], 1],
  'an election has one leader': [['first', 'second'], 1],
  'a lock with a limit has that number of holders': [['limit=3', 'limit=3', 'limit=3', 'limit=3'], 3],
  'all clients hold a lock that has room': [['limit=3', 'limit=3'], 2],
  'the limit of a holder binds later clients': [['limit=2', 'limit=5', 'limit=5'], 2],
  'no client overtakes a client with a small limit': [['limit=5', '', 'limit=5'], 1],
  'an invalid limit counts as one': [['limit=0', 'limit=2'], 1],
  'an empty queue has no holder': [[], 0],
};
for (const [name, [values, holders]] of Object.entries(queues))
  test(name, () => assert.equal(countHolders(values.map((value) => ({ value }))), holders));

test('the key of a lock ends with its own lease, in hex or in decimal', () => {
  assert.equal(contestNameOf('/a/b/ff', '255'), '/a/b');
  assert.equal(contestNameOf('election/a/255', '255'), 'election/a');
  assert.equal(contestNameOf('/ff', '255'), '');
  assert.equal(contestNameOf('user.rpc/255', '255'), undefined);
  assert.equal(contestNameOf('/a/ff', '254'), undefined);
  assert.equal(contestNameOf('ff', '255'), undefined);
  assert.equal(contestNameOf('/a/0', '0'), undefined);
});
