import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes, commands, examine, listed, piloted, responder, textOf } from '../testing/examples.ts';

type Hosts = readonly [listed: string, advertised: string];

/** Examines a cluster that has a member for each pair of hosts. */
function examineAt(...hosts: Hosts[]) {
  const members = hosts.map(([host], i) => listed(BigInt(i + 1), { peerUrls: [`http://${host}:${i + 1}`] }));
  const responders = hosts.map(([, host], i) => {
    const probes = { advertisedUrls: [`http://${host}:${i + 1}`], failing: [] };
    return responder(BigInt(i + 1), { ...piloted, members, probes, connected: members.map(({ id }) => id) });
  });
  return examine(responders);
}

const addressCodes = (...hosts: Hosts[]) => codes(examineAt(...hosts)).filter((code) => code.includes('peer-url'));

test('a member that has begun with the default address and now advertises another one gets the update', () => {
  const diagnosis = examineAt(['localhost', '10.0.0.1']);
  assert.equal(codes(diagnosis)[0], 'warning peer-url-loopback 1');
  assert.deepEqual(commands(diagnosis), ['c1:1 member update 1 --peer-urls=http://10.0.0.1:1']);
});

test('a loopback address is reported only in a cluster that spans machines', () => {
  for (const host of ['localhost', '127.0.0.2', '[::1]', '[::ffff:127.0.0.1]']) {
    assert.deepEqual(addressCodes([host, host], ['b', 'b'], ['c', 'c']), ['warning peer-url-loopback 1']);
    assert.deepEqual(addressCodes([host, host], [host, host], [host, host]), []);
  }
});

test('a difference is reported with both addresses, and a loopback address is never advised', () => {
  const moved = examineAt(['a', 'a'], ['b', 'b'], ['c', 'new']);
  assert.deepEqual(codes(moved), ['note peer-url-differs 3']);
  assert.match(textOf(moved), /listed with http:\/\/c:3, but advertises http:\/\/new:3/);
  assert.deepEqual(commands(moved), ['c1:1,c2:1 member update 3 --peer-urls=http://new:3']);
  assert.deepEqual(commands(examineAt(['a', 'a'], ['b', 'b'], ['c', 'localhost'])), []);
});

test('the advice to grow a cluster names a loopback address that keeps other machines out', () => {
  const local = ['localhost', 'localhost'] as const;
  assert.match(textOf(examineAt(local, local)), /another machine cannot reach http:\/\/localhost:1/);
  assert.doesNotMatch(textOf(examineAt(['a', 'a'], ['b', 'b'])), /another machine/);
});
