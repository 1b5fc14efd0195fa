import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, GrpcStatus, mvccpb } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { EtcdError } from '@quorate/client';
import { WallClock } from './clocks.ts';
import type { ClusterReads } from './cluster-reads.ts';
import { compareChanges, countUncompacted } from './compare-changes.ts';
import { checksumOf, RevisionWatch } from './revision-watch.ts';
import { Scope } from './scope.ts';
import { lazyWatch } from './watch-responses.ts';

const eventsOf = (...revisions: number[]) =>
  revisions.map((modRevision) => mvccpb.Event.create({ kv: mvccpb.KeyValue.create({ modRevision }) }));
const sumOf = (...revisions: number[]) => checksumOf(eventsOf(...revisions));

/** `head` is the revision in the header, and `size` and `count` stand for a larger response. */
type Reply = { events?: number[]; head?: number; size?: number; count?: number; silentMs?: number } & Partial<
  Omit<etcdserverpb.WatchResponse, 'events'>
>;
const tooLarge = new EtcdError('too large', { code: GrpcStatus.ResourceExhausted });

/** Each script has the responses of one watch. The saved history ends with revision 10, which has one event. */
function watchWith(scripts: (Reply | Error)[][], { head = 10, compacted = 0, losesDeletes = false, deletes = 0 } = {}) {
  const clock = new ManualClock({ turns: 'automatic' });
  const modes: string[] = [];
  type Options = { responseBytesMax?: number; signal: AbortSignal };
  async function* stream(_: unknown, { createRequest }: etcdserverpb.WatchRequest, options: Options) {
    modes.push(createRequest?.fragment ? 'fragments' : options.responseBytesMax === undefined ? 'whole' : 'limited');
    for (const reply of scripts.shift() ?? []) {
      if (reply instanceof Error) throw reply;
      const { events = [], head: revision = events.at(-1) ?? 0, size, count, silentMs = 0, ...more } = reply;
      clock.advance(silentMs);
      options.signal.throwIfAborted();
      const header = etcdserverpb.ResponseHeader.create({ revision });
      const all = eventsOf(...events, ...Array<number>(count ? count - events.length : 0).fill(events.at(-1) ?? 0));
      const message = etcdserverpb.WatchResponse.create({ ...more, header, events: all });
      const response = lazyWatch.response.decode(copyBytes(etcdserverpb.WatchResponse.encode(message)));
      if (size !== undefined) Object.defineProperty(response.bytes, 'length', { value: size });
      yield response;
    }
  }
  const reads = {
    isCompacted: async (revision: number) => revision < compacted,
    keyCount: async (revision: number) => (revision === Math.min(head, 1009) ? 1 : revision < 10 ? deletes + 1 : 0),
  };
  const check = { headRevision: head, checkHead: async () => ({ revision: head }) };
  const parts = { clock, wall: new WallClock(clock, 1, () => {}), scope: new Scope(clock), losesDeletes };
  const watch = new RevisionWatch(double({ ...parts, client: { stream }, reads, check }));
  /** Describes each part as its revision and its number of events, and ends with the error. */
  const read = async (lastSum: number | null = sumOf(10), revision = 10) => {
    const texts: string[] = [];
    try {
      for await (const { parts } of watch.open({ revision, sum: 0, lastSum: lastSum ?? undefined, raftTerm: 1 }))
        for (const { events, isComplete } of parts)
          texts.push(`${events[0]?.kv?.modRevision ?? ''}x${events.length}${isComplete ? '' : '…'}`);
    } catch (error) {
      const { data, message } = error as { data?: string; message: string };
      texts.push(data ?? message.replace('the cluster has ', ''));
    }
    assert.equal(clock.timerCount, 0);
    return texts.join(' ');
  };
  return { watch, read, modes, reads };
}

const readOnce = (replies: (Reply | Error)[], cluster = {}, lastSum?: number | null) =>
  watchWith([replies], cluster).read(lastSum);

test('a watch yields whole revisions after the saved one, also from fragments and slices', async () => {
  assert.equal(await readOnce([{}, { events: [10, 11, 11, 12] }, { events: [13] }]), '11x2 12x1 13x1 ended the watch');
  const fragments = [[10], [10, 11], [11], [12], [12, 13]].map((events, i) => ({ events, fragment: i < 4 }));
  assert.equal(await readOnce(fragments, {}, sumOf(10, 10)), '11x1… 11x1… x0 12x1… 12x1 13x1 ended the watch');
  assert.equal(await readOnce([{ events: [10, 11], count: 2002 }]), '11x1999… 11x2 ended the watch');
  assert.equal(await readOnce([{ events: [11] }], {}, null), '11x1 ended the watch');
  assert.equal(await readOnce([{ events: [10, 11] }], {}, null), '11x1 ended the watch');
});

test('a watch ends the timeline if the saved revision differs or is compacted', async () => {
  assert.equal(await readOnce([{ events: [10, 10, 11] }]), 'restored');
  assert.equal(await readOnce([{ canceled: true, compactRevision: 11 }]), 'compacted');
  assert.equal(await readOnce([{ canceled: true, cancelReason: 'why' }]), 'cancelled the watch: why');
  assert.equal(await readOnce([new Error('lost')]), 'lost');
  const [history, old] = [[{ events: [10, 11, 12] }], { compacted: 11, losesDeletes: true }];
  assert.equal(await readOnce(history, old), 'compacted');
  assert.match(await readOnce(history, { ...old, compacted: 10 }), /^11x1 12x1/);
  assert.match(await readOnce(history, { ...old, losesDeletes: false }), /^11x1 12x1/);
  assert.match(await readOnce([{ head: 20 }, { events: [10, 11] }], old), /^11x1/);
});

test('a watch that skips a revision is tried three times', async () => {
  const thrice = async (...events: number[][]) => {
    const { read } = watchWith(events.map((one) => [{ events: one }]));
    return [await read(), await read(), await read()];
  };
  assert.deepEqual(await thrice([10, 12], [10, 12], [10, 12]), ['', '', 'compacted']);
  assert.deepEqual(await thrice([11], [11], [11]), ['', '', 'unproven']);
  assert.deepEqual(await thrice([10, 12], [10, 12], [10, 11, 13]), ['', '', '']);
});

test('the next watch asks for the events in the form that the last responses need', async () => {
  const modesAfter = async (cluster: Parameters<typeof watchWith>[1], ...scripts: (Reply | Error)[][]) => {
    const { read, modes } = watchWith([...scripts], cluster);
    for (let i = 0; i <= scripts.length; i++) await read();
    return modes.join(' ');
  };
  const upTo = (last: number) => Array.from({ length: last - 9 }, (_, i) => 10 + i);
  const [behind, size] = [{ head: 27 }, 16 * 1024 * 1024 + 1];
  const rows: readonly (readonly [string, Parameters<typeof watchWith>[1], ...(Reply | Error)[][]])[] = [
    ['whole', { head: 26 }],
    ['limited whole', behind, [{ events: upTo(27) }]],
    ['limited limited', behind, [{ events: upTo(26) }]],
    ['limited limited', behind, [{ events: upTo(27), head: 28 }]],
    ['limited fragments', { ...behind, deletes: 20_000 }, [tooLarge]],
    ['limited whole', { ...behind, deletes: 20_001 }, [tooLarge]],
    ['limited whole', { head: 5000, deletes: 20_001 }, [tooLarge]],
    ['limited fragments', { ...behind, deletes: 20_001, compacted: 10 }, [tooLarge]],
    ['limited limited', { ...behind, compacted: 11 }, [tooLarge]],
    ['whole fragments', { deletes: 20_001 }, [tooLarge]],
    ['whole fragments', {}, [{ events: upTo(27), size, count: 3000 }]],
    ['whole whole', {}, [{ events: upTo(27), size, count: 3001 }]],
    ['whole whole', {}, [{ events: upTo(26), size }]],
    ['whole whole', {}, [{ events: upTo(27), size: size - 1 }]],
    ['whole fragments fragments', {}, [tooLarge], [{ events: [10] }]],
    ['whole fragments whole', {}, [tooLarge], [{ events: [10, 11] }]],
    ['whole fragments fragments', {}, [tooLarge], [{ events: [10, 11, 12], fragment: true }]],
    ['whole fragments whole', {}, [tooLarge], [{ events: [10, 11], count: 3001, fragment: true }]],
    ['whole fragments fragments', { head: 11 }, [tooLarge], [{}, { silentMs: 4999 }, { silentMs: 4999 }]],
    ['whole fragments whole', { head: 11 }, [tooLarge], [{}, { silentMs: 5000 }]],
    ['whole fragments fragments', {}, [tooLarge], [{}, { silentMs: 5000 }]],
    ['limited limited', behind, [{}, { silentMs: 5000 }]],
  ];
  for (const [i, [modes, ...given]] of rows.entries()) assert.equal(await modesAfter(...given), modes, `row ${i}`);
  const { read, watch, modes } = watchWith([[], [tooLarge], [tooLarge]]);
  const texts = [];
  for (let i = 0; i < 3; i++, watch.fallBehind()) texts.push(await read());
  assert.deepEqual([modes.join(' '), texts[2]], ['whole limited fragments', 'too large']);
});

test('earlier changes must add up to the saved sum, also across watches and fragments', async () => {
  const compare = (sum: number, ...scripts: Reply[][]) =>
    compareChanges(watchWith(scripts).watch, { revision: 10, sum: 0, raftTerm: 1 }, { revision: 12, sum, raftTerm: 1 });
  const replies = [{ events: [10, 11], fragment: true }, { events: [11] }, { events: [12, 13] }];
  await compare(sumOf(11, 11, 12), replies);
  await compare(sumOf(11, 12), [{ events: [11] }, { events: [13] }], [{ events: [11, 12] }]);
  await assert.rejects(compare(sumOf(11, 12), replies), { data: 'restored' });
});

test('the search for the compaction counts the revisions that are left', async () => {
  for (let compacted = 0; compacted <= 12; compacted++) {
    const count = await countUncompacted(double<ClusterReads>(watchWith([], { compacted }).reads), 7, (i) => 10 - i);
    assert.equal(count, [10, 9, 8, 7, 6, 5, 4].filter((revision) => revision >= compacted).length);
  }
});
