import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes, noMetrics, Slice } from '@quorate/base';
import { type ConfChange, type Entry, EntryType, emptyConfState, encodeConfChange, MemoryStorage } from '@quorate/raft';
import { DurableList, StoredList } from '../../node/testing/stored-list.ts';
import type { ReplicaOptions } from '../api.ts';
import { batchHeaderBytes, EntryKind, entryEncoder, writeBatchHeader } from '../format/entries.ts';
import { ItemWriter, jsonBytes } from '../format/items.ts';
import { jsonCodec } from '../format/json-codec.ts';
import { encodeValue } from '../format/values.ts';
import { StateFiles, saveInitialState } from '../open-files.ts';
import { makeContext, memberOf } from '../testing/make-context.ts';
import { ClusterState } from './cluster-state.ts';
import { checkFounder } from './founders.ts';
import { confChangeOf, hashOf, type Member, raftIdOf } from './membership.ts';
import { SnapshotStream } from './snapshot-stream.ts';
import { storedPositionOf } from './stored-position.ts';
import { UserStateMachine } from './user-state-machine.ts';

type Content = Pick<Entry, 'type' | 'data'>;

const normal = (kind: number, request: Uint8Array = emptyBytes): Content => ({
  type: EntryType.Normal,
  data: entryEncoder.encode(kind, request, 5, 6, undefined),
});
const change = (member: Member): Content => ({
  type: EntryType.ConfChange,
  data: encodeConfChange({ ...confChangeOf(member), id: 9n }),
});
const opening = (nonce: string, more: object = {}) =>
  normal(EntryKind.openSession, jsonBytes({ member: '1', nonce, replaces: 0, ...more }));
const comparison = normal(EntryKind.flush, Uint8Array.of(1));

function batch(sequence: number, commands: string, { session = 2, acknowledged = 0 } = {}): Content {
  const writer = new ItemWriter(batchHeaderBytes);
  for (const command of commands) writer.add(encodeValue(jsonCodec, command, 'command'));
  const request = writer.take();
  writeBatchHeader({ session, sequence, acknowledged }, request);
  return normal(EntryKind.commands, request);
}

/** The session of node 1 has the id 2. */
const beginning = [change(memberOf(1)), opening('ours')];

async function setUp(options: Partial<ReplicaOptions> = {}, initial = new ClusterState()) {
  const { context, clock, disk } = makeContext(options);
  await disk.makeDirectory('/snap');
  const snapshots = new StateFiles({ ...context.deps, metrics: noMetrics }, '/snap');
  await saveInitialState(context.user, snapshots, initial);
  const events: string[] = [];
  const changes: string[] = [];
  const state = new UserStateMachine({
    user: context.user,
    snapshots,
    node: {
      applyConfChange(one) {
        changes.push(`${(one as ConfChange).type} ${(one as ConfChange).nodeId}`);
        return emptyConfState;
      },
    },
    onApplied: () => events.push('applied'),
    onRestored() {},
    onCommand: (_, position) => events.push(`command ${position}`),
    onComparison: () => events.push('comparison'),
  });
  const entryOf = (content: Content, index = state.appliedIndex + 1): Entry => ({ ...content, index, term: 3 });
  const apply = (...contents: Content[]) =>
    contents.map((content) =>
      content.type === EntryType.Normal
        ? state.apply(entryOf(content), new Slice(clock, Infinity))
        : state.applyConfChange(entryOf(content)),
    );
  const load = (contents?: Content[]) => {
    const log = new MemoryStorage();
    log.append((contents ?? []).map((content, i) => entryOf(content, i + 1)));
    return state.load({ index: 0, term: 0 }, contents && log);
  };
  const { user } = context;
  return { state, user, clock, events, changes, apply, entryOf, load, machine: context.settings.machine as StoredList };
}

test('only the next batch of the current session is applied, and its results stay until they are acknowledged', async () => {
  const { state, apply, machine } = await setUp();
  const results = () => state.cluster.nodes.of('1')?.results;
  apply(...beginning, batch(2, 'x'), batch(1, 'ab'), batch(1, 'ab'), batch(2, 'y', { session: 1 }), batch(2, 'c'));
  assert.deepEqual(results(), [[1, 2], [3]]);
  apply(batch(3, 'd', { acknowledged: 1 }), opening('late copy'), opening('stranger', { member: '9' }));
  assert.deepEqual([results(), state.cluster.nodes.all.length], [[[3], [4]], 1]);
  apply(opening('next process', { replaces: 2 }), batch(4, 'z'), batch(1, 'e', { session: 11 }));
  assert.deepEqual([machine.items.join(''), results()], ['abcde', [[5]]]);
  assert.deepEqual([state.cluster.instance, state.instanceIndex, state.appliedTerm], ['ours', 2, 3]);
  const request = { idHigh: 5, idLow: 6, result: true };
  assert.deepEqual(apply(normal(EntryKind.flush), { type: EntryType.Normal, data: emptyBytes }), [request, undefined]);
  assert.equal(state.appliedIndex, 15);
  assert.throws(() => apply(normal(5)), { code: 'replica/storage', message: /newer release/ });
});

test('a long entry is applied in slices, and only whole entries are compared', async () => {
  const { state, apply, entryOf, clock, events } = await setUp();
  apply(...beginning, normal(EntryKind.flush), normal(EntryKind.version, jsonBytes(1)));
  const entry = entryOf(batch(1, 'abc'));
  const steps = [1, 2, 3].map(() => [state.apply(entry, new Slice(clock, 0)) === 'unfinished', state.isBetweenEntries]);
  assert.deepEqual(steps, [
    [true, false],
    [true, false],
    [false, true],
  ]);
  apply(comparison);
  assert.deepEqual(events, ['command 1', 'command 2', 'command 3', 'applied', 'comparison']);
});

test('members pass their stages in order, and raft gets no repeated or impossible change', async () => {
  const { state, apply, changes } = await setUp();
  const [result] = apply(...beginning, change(memberOf(1, 'removed')), change(memberOf(2, 'learner')));
  assert.deepEqual(result, { id: 9n, result: true, confState: emptyConfState });
  apply(opening('two', { member: '2' }));
  const stages = ['catching-up', 'learner', 'voter', 'voter'] as const;
  apply(...stages.map((stage) => change(memberOf(2, stage))), change({ ...memberOf(2), id: '3' }));
  assert.equal(state.cluster.nodes.all.length, 2);
  apply(change(memberOf(1, 'removed')), change(memberOf(1)), change({ ...memberOf(1, 'learner'), id: '3' }));
  apply(change(memberOf(3, 'removed')));
  assert.deepEqual(changes, ['0 1', '1 0', '3 2', '3 2', '3 0', '0 2', '0 0', '0 0', '1 1', '0 0', '3 3', '1 3']);
  assert.deepEqual(
    state.cluster.nodes.all.map(({ member }) => member),
    ['2'],
  );
});

test('a number is its own raft id, and a name gets its FNV-1a hash', () => {
  assert.deepEqual(['7', 'foobar', '07'].map(raftIdOf), [7n, 0x8594_4171_f739_67e8n, hashOf('07')]);
});

test('the first session sets the version and checks the initial state, and versions only rise', async () => {
  const machine = Object.assign(new StoredList(), { version: 3 });
  const { state, apply, load } = await setUp({ machine });
  await load();
  const initial = state.initialDigest as number;
  apply(change(memberOf(1)));
  assert.throws(() => apply(opening('a', { initial: initial + 1 })), { code: 'replica/other-cluster' });
  assert.throws(() => apply(opening('a', { version: 4 })), { code: 'replica/version' });
  apply(opening('a', { initial, version: 2 }));
  assert.deepEqual([state.cluster.version, state.cluster.founding], [2, { initial, members: ['1'] }]);
  const raiseTo = (version: number) => apply(normal(EntryKind.version, jsonBytes(version)));
  raiseTo(3);
  raiseTo(2);
  assert.throws(() => raiseTo(4), { code: 'replica/version' });
  assert.equal(state.cluster.version, 3);
  const preview = await setUp();
  await preview.load();
  preview.apply(...beginning);
  assert.equal(preview.state.cluster.founding, undefined);
});

test('only a founder that has never served is refused for another initial state', () => {
  const refuses = ({ join = false, digest = 2 as number | null, members = ['1', '2'], served = '2' }) => {
    const cluster = Object.assign(new ClusterState(), { founding: { initial: 1, members } });
    cluster.nodes.open(5, { member: served, nonce: 'n', replaces: 0 });
    try {
      checkFounder(makeContext({ join }).context.settings, digest ?? undefined, cluster);
      return false;
    } catch {
      return true;
    }
  };
  const cases = [{}, { join: true }, { digest: 1 }, { digest: null }, { members: ['2'] }, { served: '1' }];
  assert.deepEqual(cases.map(refuses), [true, false, false, false, false, false]);
  checkFounder(makeContext().context.settings, 2, new ClusterState());
});

test('a promise from apply and an error of the codec stop the node at that command', async () => {
  const machine = Object.assign(new StoredList(), { apply: () => Promise.resolve() });
  const codec = { encode: jsonCodec.encode, decode: () => assert.fail('unknown format') };
  for (const [options, message] of [
    [{ machine }, /apply has failed at command 1: it must not return a promise.*correct the machine/],
    [{ codec }, /the codec cannot decode command 1: unknown format/],
  ] as const) {
    const { state, apply } = await setUp(options);
    assert.throws(() => apply(...beginning, batch(1, 'a')), { code: 'replica/machine', message });
    assert.deepEqual([state.isBetweenEntries, state.cluster.position], [false, 0]);
  }
});

test('a machine keeps its stored state only if that continues the snapshot of the same cluster', async () => {
  const log = [...beginning, batch(1, 'a'), comparison, batch(2, 'bc')];
  const ours = { position: 2, instance: 'ours' };
  for (const [name, stored, snapshot, keepsState] of [
    ['an empty snapshot', ours, {}, true],
    ['a snapshot at the same position', ours, ours, true],
    ['a newer snapshot', ours, { ...ours, position: 3 }, false],
    ['a snapshot of another cluster', ours, { instance: 'other' }, false],
    ['a machine at position 0', { ...ours, position: 0 }, {}, false],
    ['an unfinished recovery', { ...ours, instance: 'recovery' }, { instance: 'recovery' }, false],
  ] as const) {
    const machine = new DurableList();
    machine.restore([], stored);
    const { load, state } = await setUp({ machine }, Object.assign(new ClusterState(), snapshot));
    await load(log);
    assert.deepEqual([machine.calls.restore === 1, state.initialDigest === undefined], [keepsState, keepsState], name);
  }
  const machine = new DurableList();
  machine.restore(['a', 'b'], ours);
  const { load, state, apply, events } = await setUp({ machine });
  await assert.rejects(
    load([...beginning, batch(1, 'a')]).then(() => apply(...log)),
    { code: 'replica/stale-log', message: /ends at command 1.*move the directory/ },
  );
  await load(log);
  const isAhead = log.map((content) => apply(content) && state.isMachineAhead);
  assert.deepEqual([isAhead, events, machine.items], [[true, true, true, true, false], ['command 3'], ['a', 'b', 'c']]);
  const behind = await setUp({ machine }, Object.assign(new ClusterState(), ours));
  await assert.rejects(behind.load([]), { code: 'replica/stale-log' });
});

test('a stored position of a wrong form is an error of the machine', () => {
  for (const stored of [undefined, { position: -1, instance: '' }, { position: 0.5, instance: '' }, { position: 0 }]) {
    const machine = Object.assign(new StoredList(), { storedPosition: () => stored });
    // @ts-expect-error The position has a wrong form on purpose.
    assert.throws(() => storedPositionOf(machine), { code: 'replica/machine' }, JSON.stringify({ stored }));
  }
});

test('an open snapshot keeps its records while a command or a restore changes the state', async () => {
  for (const change of ['command', 'restore']) {
    const items = ['a', 'b'];
    const machine = {
      apply: () => items.fill('x'),
      snapshot: () => items.values(),
      async restore(records: unknown) {
        for await (const _ of records as AsyncIterable<unknown>) items.fill('x');
      },
    };
    const { state, user, apply, load } = await setUp({ machine });
    const expected = await new SnapshotStream(user, state.cluster).digest();
    const stream = new SnapshotStream(user, state.cluster);
    if (change === 'command') apply(...beginning, batch(1, 'c'));
    else await load();
    assert.deepEqual([items, await stream.digest()], [['x', 'x'], expected]);
  }
});
