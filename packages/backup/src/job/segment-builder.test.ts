import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { mvccpb } from '@quorate/api';
import { Deferred } from '@quorate/base';
import { readRecords } from '../format/records.ts';
import type { ClusterHead } from './cluster-reads.ts';
import { LeaseLookups } from './lease-lookups.ts';
import { checksumOf } from './revision-watch.ts';
import { SegmentBuilder } from './segment-builder.ts';

const eventOf = (modRevision: number, lease = 0n, type = 0) =>
  mvccpb.Event.create({ type, kv: mvccpb.KeyValue.create({ modRevision, lease }) });

/** The timeline has revision 10 at the time 100. */
function newBuilder() {
  const leases = new LeaseLookups(
    async () => 30,
    () => {},
  );
  const start = { revision: 10, sum: 5, raftTerm: 2 };
  const builder = new SegmentBuilder(async (block) => block.slice(), leases, start, { wallMs: 100, job: 'a' });
  const probe = (revision: number, untilMs: number, job = 'a') =>
    builder.addProbe({ revision, untilMs, byMs: untilMs + 5, startMs: -untilMs, job } as ClusterHead);
  const add = (wallMs: number, job = 'a', isComplete = true, event = eventOf(builder.position.revision + 1)) =>
    builder.addEvents([event], isComplete, { wallMs, job });
  const cut = async (nextJob = 'a') => {
    const { blocks, start, end, fromMs, untilMs, job, seenMs } = await builder.cut(nextJob);
    const texts = [`${job} ${start.revision}-${end.revision} ${fromMs}-${untilMs} seen ${-seenMs}`];
    for (const block of blocks) {
      readRecords(block, {
        change: (record, isDelete) =>
          texts.push(`${isDelete ? 'delete' : 'put'} ${mvccpb.KeyValue.decode(record).modRevision}`),
        time: (byMs) => texts.push(`by ${byMs}`),
        probe: ({ revision, byMs, untilMs }) => texts.push(`probe ${revision} ${byMs} ${untilMs}`),
        lease: ({ id, revision }) => texts.push(`lease ${id} ${revision}`),
      });
    }
    return texts.join(', ');
  };
  return { builder, probe, add, cut };
}

test('a change gets the time of its arrival, or of an earlier probe that has seen it', async () => {
  const { builder, probe, add, cut } = newBuilder();
  assert.deepEqual([builder.hasChanges, builder.hasProbes], [false, false]);
  assert.equal(await cut(), 'a 10-10 100-100 seen Infinity');
  probe(10, 200);
  probe(10, 300);
  assert.deepEqual([builder.hasChanges, builder.hasProbes], [false, true]);
  add(400);
  add(400);
  probe(14, 500);
  assert.deepEqual([builder.hasChanges, builder.hasProbes], [true, true]);
  add(900);
  assert.equal(await cut(), 'a 10-13 205-300 seen 300, probe 10 205 300, by 400, put 11, put 12, by 505, put 13');
  assert.deepEqual([builder.hasChanges, builder.hasProbes], [false, false]);
  add(950);
  assert.equal(await cut(), 'a 13-14 505-500 seen 500, by 505, put 14, probe 14 505 500');
  probe(14, 1000);
  assert.equal(await cut(), 'a 14-14 1005-1000 seen 1000, probe 14 1005 1000');
});

test('after a jump of the clock, a change comes after every time of the old segment', async () => {
  const { probe, add, cut } = newBuilder();
  probe(10, 5000);
  probe(10, 7, 'b');
  add(7, 'b');
  add(9000);
  add(8, 'b');
  add(50_000, 'b');
  probe(20, 60_000);
  const changes = 'by 7001, put 11, by 9000, put 12, put 13, by 50000, put 14';
  assert.equal(await cut('b'), `a 10-14 5005-5000 seen 5000, probe 10 5005 5000, ${changes}`);
  add(70_000, 'b');
  assert.equal(await cut('b'), 'b 14-15 5000-5000 seen Infinity, by 70000, put 15');
});

test('a revision counts only when it is complete, and its checksum covers all its parts', async () => {
  const { builder, add, cut } = newBuilder();
  add(200, 'a', false);
  builder.dropPart();
  add(300, 'a', false);
  assert.deepEqual([builder.hasChanges, await cut()], [false, 'a 10-10 100-100 seen Infinity']);
  add(400, 'a', true, eventOf(11, 0n, mvccpb.EventType.DELETE));
  const lastSum = checksumOf([eventOf(11), eventOf(11)]);
  assert.equal(builder.position.lastSum, lastSum);
  add(400);
  assert.match(await cut(), /, by 400, put 11, delete 11, put 12$/);
  assert.deepEqual(
    [9, 10, 11, 12, 13].map((revision) => builder.sumAt(revision)),
    [undefined, 5, (5 + lastSum) >>> 0, builder.position.sum, undefined],
  );
  builder.position = { ...builder.position, lastSum: 1 };
  assert.ok(builder.hasChanges);
});

test('the TTL of a lease is saved once, and again after a delete', async () => {
  const { builder, add, cut } = newBuilder();
  const leasesAfter = async (...events: mvccpb.Event[]) => {
    for (const event of events) add(200, 'a', true, event);
    await setImmediate();
    return (await cut()).match(/lease \d+ \d+/g)?.join();
  };
  assert.equal(await leasesAfter(eventOf(11, 7n), eventOf(12, 7n), eventOf(13)), 'lease 7 11');
  assert.equal(await leasesAfter(eventOf(14, 7n), eventOf(15, 0n, mvccpb.EventType.DELETE)), undefined);
  assert.equal(await leasesAfter(eventOf(16, 7n)), 'lease 7 16');
  assert.equal(await leasesAfter(eventOf(17, 7n)), undefined);
  add(200, 'a', true, eventOf(18, 8n));
  await cut();
  await setImmediate();
  assert.ok(builder.hasChanges);
});

test('at most 32 lookups of leases run at once, and a failed one is repeated after a resume', async () => {
  const [gate, asked] = [new Deferred(), [] as bigint[]];
  let [isAway, idles] = [true, 0];
  const read = async (id: bigint) => {
    asked.push(id);
    await gate.promise;
    if (id === 40n && isAway) throw new Error('away');
    return id === 1n ? 0 : 1;
  };
  const leases = new LeaseLookups(read, () => idles++);
  for (let id = 1n; id <= 40n; id++) leases.onPut(id, 5);
  assert.deepEqual([asked.length, leases.isIdle, leases.hasResults], [32, false, false]);
  isAway = true;
  gate.resolve();
  await setImmediate();
  assert.deepEqual([leases.isIdle, idles, leases.take().length], [true, 1, 38]);
  isAway = false;
  leases.resume();
  await setImmediate();
  leases.resume();
  assert.deepEqual([leases.take(), idles], [[{ id: 40n, revision: 5, ttlSeconds: 1 }], 2]);
});
