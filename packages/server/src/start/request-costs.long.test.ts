// Counts what a request costs, in units that do not depend on the machine. After an intended change, copy the printed
// counts into the table.
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect, op } from '@quorate/client';
import { scratchDir } from '@quorate/harness';

type Counts = Readonly<Record<string, number>>;

const known: Readonly<Record<string, Counts>> = {
  'listed key': { systemCalls: 1.04, readBytes: 8260, writtenBytes: 8040, bufferBytes: 412, heapBytes: 1770 },
  put: { systemCalls: 5.04, readBytes: 331, writtenBytes: 838, bufferBytes: 568, heapBytes: 20200 },
  update: { systemCalls: 7.28, readBytes: 16300, writtenBytes: 41200, bufferBytes: 24300, heapBytes: 39000 },
  'compacted update': { systemCalls: 1.41, readBytes: 10100, writtenBytes: 46.5, bufferBytes: 321, heapBytes: 12900 },
};
/** A recorded count that is too high would hide a later growth. */
const changeMax = 0.1;
/** A slow reader makes the member take a few more buffers. */
const slack: Counts = { bufferBytes: 300, heapBytes: 500 };
/** The objects of V8 differ between its versions. */
const isHeapKnown = process.version.startsWith('v26.');
const [pods, requests] = [4000, 1000];
const pod = 'x'.repeat(8000);
const podKey = (i: number) => `/registry/pods/${pods + ((i * 1237) % pods)}`;

test('no count of a put, an update or a listed key has changed by more than a tenth', {
  skip: process.platform !== 'linux',
  timeout: 800_000,
}, async (t) => {
  // Optimized code allocates less, and when it is ready depends on the machine. So does the number of the collector's
  // tasks.
  const execArgv = ['--no-opt', '--no-maglev', '--single-threaded-gc', '--no-incremental-marking'];
  const child = fork(new URL('../testing/counted-member.ts', import.meta.url), [scratchDir('costs')], { execArgv });
  t.after(() => child.kill('SIGKILL'));
  await using client = connect((await once(child, 'message'))[0], { timeoutMs: 60_000, keepaliveMs: 800_000 });
  const totals = async (): Promise<Counts> => child.send('count') && (await once(child, 'message'))[0];
  const changed: string[] = [];
  async function measure(name: string, count: number, work: () => Promise<unknown>): Promise<void> {
    const before = await totals();
    await work();
    const counts = Object.entries(await totals()).map(
      ([unit, total]) => [unit, Number(((total - Number(before[unit])) / count).toPrecision(3))] as const,
    );
    console.log(`'${name}': ${JSON.stringify(Object.fromEntries(counts))},`);
    for (const [unit, value] of counts) {
      const old = known[name]?.[unit] ?? 0;
      if (Math.abs(value - old) > Math.max(old * changeMax, slack[unit] ?? 0) && (isHeapKnown || unit !== 'heapBytes'))
        changed.push(`${name}: ${unit} ${old} → ${value}`);
    }
  }
  const repeat = (call: (i: number) => Promise<unknown>) => async () => {
    for (let i = 0; i < requests; i++) await call(i);
  };

  const revisions: number[] = [];
  while (revisions.length < pods) {
    const puts = Array.from({ length: 100 }, (_, i) => op.put(podKey(revisions.length + i), pod));
    const { revision } = await client
      .transaction()
      .do(...puts)
      .commit();
    revisions.push(...puts.map(() => revision));
  }
  await client.compact(Number(revisions.at(-1)), { physical: true });
  await measure('listed key', pods, () => client.range({ prefix: '/registry/' }, { pageSize: 500 }).toArray());
  const put = repeat((i) => client.put(`key${i}`, pod.slice(0, 256)));
  await put();
  await measure('put', requests, put);
  // On one connection, an event and a response would sometimes share a write.
  await using watcher = connect(client.endpoints, { keepaliveMs: 800_000 });
  const events = watcher
    .watch({ prefix: '/registry/' }, { previous: true, fromRevision: (await client.put('first', '')).revision })
    [Symbol.asyncIterator]();
  await measure(
    'update',
    requests,
    repeat((i) => Promise.all([client.put(podKey(i), pod, { ifRevision: revisions[i] ?? 0 }), events.next()])),
  );
  const { revision } = await client.put('last', '');
  await measure('compacted update', requests, () => client.compact(revision, { physical: true }));
  assert.deepEqual(changed, []);
});
