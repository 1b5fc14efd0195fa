import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { countCommands, EntryKind, entryEncoder, type OpenSession, readBatchHeader } from '../format/entries.ts';
import { ItemTag, jsonItem, parseJson } from '../format/items.ts';
import { errorResult, type StoredResult } from '../format/values.ts';
import { ClusterState } from '../state/cluster-state.ts';
import { Membership } from '../state/membership.ts';
import { type NodeSession, recordBatch } from '../state/node-sessions.ts';
import { makeContext, memberOf } from '../testing/make-context.ts';
import { Calls } from './calls.ts';
import { CommandSender, type CommandSenderDeps } from './command-sender.ts';

const mebibyte = 1024 * 1024;

function setUp() {
  const setup = makeContext();
  const cluster = Object.assign(new ClusterState(), { membership: new Membership([memberOf(1)]) });
  const openings: OpenSession[] = [];
  const batches: Uint8Array[] = [];
  const propose = (kind: number, request: Uint8Array) =>
    kind === EntryKind.openSession
      ? openings.push(parseJson(request))
      : batches.push(entryEncoder.encode(kind, request, 0, 0, undefined));
  const [loop, guard] = [{ leader: 2n, propose }, { isComplete: true }];
  const deps = double<CommandSenderDeps>({ loop, guard, state: { cluster, initialDigest: 5 } });
  const sender = new CommandSender(setup.context, deps);
  const calls = new Calls(setup.clock, () => '');
  const outcomes: unknown[] = [];
  const add = (bytes: Uint8Array = new Uint8Array(1), clientId?: string) => {
    const call = calls.begin<unknown>({ timeoutMs: Infinity });
    call.promise.then(
      (result) => outcomes.push(result),
      ({ code }) => outcomes.push(code),
    );
    const client = clientId === undefined ? undefined : jsonItem([clientId, 1]);
    sender.add({ call, command: { tag: ItemTag.bytes, bytes }, client });
    return call;
  };
  /** Returns the new batches as `sequence/acknowledged:commands`. */
  const sent = async () => {
    await setup.clock.settleAsync();
    return batches.splice(0).map((data) => {
      const { sequence, acknowledged } = readBatchHeader(data);
      return `${sequence}/${acknowledged}:${countCommands([{ type: 0, term: 1, index: 1, data }])}`;
    });
  };
  const open = () => {
    sender.update();
    cluster.nodes.open(7, openings.pop() as OpenSession);
    sender.update();
  };
  /** Applies the next batches. */
  const apply = (...results: StoredResult[][]) => {
    const session = cluster.nodes.of('1') as NodeSession;
    for (const each of results)
      recordBatch(session, { session: 7, sequence: session.sequence + 1, acknowledged: 0 }, each);
    sender.update();
  };
  return { ...setup, cluster, loop, guard, sender, openings, outcomes, add, sent, open, apply };
}

test('a member with a complete log and a leader opens its session once, and repeats that after a pause', () => {
  const { sender, cluster, loop, guard, openings, clock } = setUp();
  for (const [name, object, obstacle] of [
    ['no leader', loop, { leader: 0n }],
    ['an incomplete log', guard, { isComplete: false }],
    ['no membership', cluster, { membership: new Membership([]) }],
  ] as const) {
    const before = { ...object };
    Object.assign(object, obstacle);
    sender.update();
    Object.assign(object, before);
    assert.equal(openings.length, 0, name);
  }
  sender.update();
  sender.update();
  const { nonce } = openings[0] as OpenSession;
  assert.deepEqual(openings.splice(0), [{ member: '1', nonce, replaces: 0, initial: 5, version: 1 }]);
  cluster.instance = 'ours';
  cluster.nodes.open(4, { member: '1', nonce: 'of the previous process', replaces: 0 });
  sender.update();
  clock.advance(1_000);
  sender.tick();
  assert.deepEqual([openings, sender.hasSession], [Array(2).fill({ member: '1', nonce, replaces: 4 }), false]);
});

test('a node stops if another process replaces its session, but not if a removal ends it', () => {
  const { sender, cluster, open, failures } = setUp();
  open();
  cluster.nodes.expire('1');
  sender.update();
  assert.equal(failures.length, 0);
  cluster.nodes.open(9, { member: '1', nonce: 'other', replaces: 0 });
  sender.update();
  assert.deepEqual(
    failures.map(({ code }) => code),
    ['replica/membership'],
  );
});

test('commands of one turn share a batch, and each call gets its own result', async () => {
  const { add, sent, open, apply, outcomes } = setUp();
  const [first, abandoned] = [add(), add(), add(undefined, 'client')];
  abandoned.resolve('abandoned');
  assert.deepEqual([await sent(), first.mayBeApplied], [[], false]);
  open();
  add();
  add();
  assert.deepEqual([await sent(), first.mayBeApplied, abandoned.mayBeApplied], [['1/0:2', '2/0:2'], true, false]);
  add().resolve('abandoned');
  assert.deepEqual(await sent(), []);
  add();
  assert.deepEqual(await sent(), ['3/0:1']);
  apply(['a', 'b'], [errorResult('replica/stale-sequence', ''), 'd']);
  add();
  assert.deepEqual(await sent(), ['4/2:1']);
  assert.deepEqual(outcomes, ['abandoned', 'abandoned', 'a', 'b', 'replica/stale-sequence', 'd']);
});

test('batches are repeated after 1, 2, 4 and 4 seconds, and at once for a new leader', async () => {
  const { sender, add, sent, open, apply, clock, loop } = setUp();
  const sentAfter = (delayMs: number) => {
    clock.advance(delayMs);
    sender.tick();
    return sent();
  };
  open();
  await sentAfter(5_000);
  const [one, two] = [add(), add()];
  await sent();
  await sentAfter(500);
  add();
  await sent();
  one.resolve('abandoned');
  for (const pauseMs of [500, 2_000, 4_000, 4_000])
    assert.deepEqual([await sentAfter(pauseMs - 1), await sentAfter(1)], [[], ['1/0:2', '2/0:1']]);
  two.resolve('abandoned');
  loop.leader = 0n;
  add();
  sender.leaderChanged();
  assert.deepEqual(await sent(), []);
  loop.leader = 3n;
  sender.leaderChanged();
  assert.deepEqual(await sent(), ['1/0:0', '2/0:1', '3/0:1']);
  assert.equal((await sentAfter(1_000)).length, 3);
  await sentAfter(900);
  apply([]);
  assert.deepEqual([await sentAfter(999), await sentAfter(1)], [[], ['2/0:1', '3/0:1']]);
});

test('a batch has 256 commands or 128 KiB, and 64 batches or 8 MiB are in flight', async () => {
  const { add, sent, open, apply } = setUp();
  open();
  for (let i = 0; i < 257; i++) add();
  assert.deepEqual(await sent(), ['1/0:256', '2/0:1']);
  const headerBytes = 24 + 5;
  for (const bytes of [128 * 1024 - headerBytes, 128 * 1024 - headerBytes - 1, 1]) add(new Uint8Array(bytes));
  assert.deepEqual(await sent(), ['3/0:1', '4/0:2']);
  for (let i = 0; i < 61; i++) {
    add();
    await Promise.resolve();
  }
  assert.equal((await sent()).at(-1), '64/0:1');
  apply(...Array(64).fill([]));
  apply([]);
  assert.deepEqual(await sent(), ['65/64:1']);
  const half = new Uint8Array(4 * mebibyte - headerBytes);
  for (const bytes of [half, half, undefined]) add(bytes);
  assert.deepEqual(await sent(), ['66/65:1', '67/65:1']);
  apply([]);
  assert.deepEqual(await sent(), ['68/66:1']);
});

test('commands are rejected while more than 256 MiB wait, and abandoned commands make room', () => {
  const { sender, add } = setUp();
  const bytes = new Uint8Array(mebibyte);
  const fill = (count: number) => Array.from({ length: count }, () => add(bytes));
  const calls = fill(258);
  assert.deepEqual(
    calls.slice(-2).map(({ isOver }) => isOver),
    [false, true],
  );
  calls[0]?.resolve('abandoned');
  sender.tick();
  assert.deepEqual(
    fill(2).map(({ isOver }) => isOver),
    [false, true],
  );
});
