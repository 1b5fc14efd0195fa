import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfChangeKind, encodeMember } from '@quorate/state-machine';
import { listed } from './bootstrap/testing/peers.ts';
import { callLeader, retry } from './call-leader.ts';
import { urlOf, VersionSetup } from './versions/testing/version-setup.ts';

type Behaviour = 'fails' | 'retries' | 'hangs' | 'responds';

/** Member 1 calls its leader for a second. Member 2 has the hosts a and b, and member 3 has the host m3. */
function call(leader: bigint, hosts: Readonly<Record<string, Behaviour>>) {
  const { clock, cluster } = new VersionSetup(2n, 3n);
  const member = listed(2n, '', { peerUrls: ['http://a:1', 'http://b:1'] });
  cluster.apply({ type: ConfChangeKind.updateNode, nodeId: 2n, context: encodeMember(member) });
  clock.skip(5_000);
  const replica = { leader, roleListeners: new Set<() => void>() };
  const events: string[] = [];
  const attempt = async (url: string, timeoutMs?: number) => {
    const host = new URL(url).hostname;
    events.push([host, timeoutMs].join(' ').trim());
    if (hosts[host] === 'fails') throw new Error('refused');
    return hosts[host] === 'hangs'
      ? new Promise<never>(() => {})
      : hosts[host] === 'retries'
        ? retry
        : ({ kind: 'done' } as const);
  };
  const options = { timeoutMs: 1_000, pauseMs: 400, isLeader: () => replica.leader === 1n };
  void callLeader<{ kind: 'done' }>(
    { clock, cluster, replica },
    { ...options, runLocally: () => attempt(urlOf(1n)), request: attempt },
  ).then((result) =>
    events.push(`${result.kind === 'failed' ? result.symbol : result.kind} at ${clock.nowMs() - 5_000}`),
  );
  const elect = (id: bigint) => {
    replica.leader = id;
    for (const listener of replica.roleListeners) listener();
  };
  const finish = async () => {
    await clock.settleAsync();
    while (!events.at(-1)?.includes(' at ')) await clock.advanceAsync(100);
    assert.deepEqual([clock.timerCount, replica.roleListeners.size], [0, 0]);
    return events;
  };
  return { clock, elect, finish };
}

test('a request tries each URL of the leader with the remaining time, until one responds or the time ends', async () => {
  assert.deepEqual(await call(1n, {}).finish(), ['m1', 'done at 0']);
  assert.deepEqual(await call(1n, { m1: 'retries' }).finish(), ['m1', 'm1', 'm1', 'ErrGRPCTimeout at 1200']);
  assert.deepEqual(await call(2n, { a: 'fails' }).finish(), ['a 1000', 'b 1000', 'done at 0']);
  const repeated = ['a 1000', 'b 1000', 'a 600', 'b 600', 'a 200', 'b 200', 'ErrGRPCTimeout at 1200'];
  assert.deepEqual(await call(2n, { a: 'retries', b: 'fails' }).finish(), repeated);
  assert.deepEqual(await call(2n, { a: 'hangs' }).finish(), ['a 1000', 'ErrGRPCTimeout at 1400']);
  assert.deepEqual(await call(0n, {}).finish(), ['ErrGRPCNoLeader at 1200']);
});

test('a request to a frozen leader ends when another member leads, but not during an election', async () => {
  for (const [next, expected] of [
    [3n, 'm3 300'],
    [1n, 'm1'],
  ] as const) {
    const { clock, elect, finish } = call(2n, { a: 'hangs' });
    for (const leader of [2n, 0n, next]) {
      await clock.advanceAsync(100);
      elect(leader);
    }
    assert.deepEqual(await finish(), ['a 1000', expected, 'done at 700']);
  }
});
