import assert from 'node:assert/strict';
import { open, readFile } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { Deferred, type Logger, silentLogger } from '@quorate/base';
import { type Client, compare, op } from '@quorate/client';
import { scratchDir } from '@quorate/harness';
import { startQuorate } from './start-quorate.ts';

const keys = 200;
const textOf = (i: number) => `<value-${i}>`.padEnd(3000, 'x');

/** Starts a member on real files, none of whose keys is in a cache. */
async function startFilled(t: TestContext, flags: Record<string, string | boolean> = {}) {
  const dataDir = scratchDir('damaged-page');
  const first = await startQuorate({ dataDir });
  const writer = first.client();
  await Promise.all(Array.from({ length: keys }, (_, i) => writer.put(`k/${i}`, textOf(i))));
  await first.stop();
  const events = { healed: new Deferred(), failed: new Deferred(), kept: new Deferred() };
  const warn = (message: string) => void (message.startsWith('healed the database') && events.healed.resolve());
  const logger: Logger = { ...silentLogger, warn, error: () => events.kept.resolve() };
  const member = await startQuorate({ dataDir, flags, logger, onFatal: (error) => events.failed.reject(error) });
  t.after(() => member.stop());
  // The test runner would only report this error after the last test.
  const onUncaught = (error: Error) => events.failed.reject(error);
  process.on('uncaughtExceptionMonitor', onUncaught);
  t.after(() => process.off('uncaughtExceptionMonitor', onUncaught));
  const flip = async (i: number, bytes = 'yy') => {
    const path = `${dataDir}/member/snap/db`;
    const text = await readFile(path, 'latin1');
    const file = await open(path, 'r+');
    for (const { index } of text.matchAll(new RegExp(`<value-${i}>`, 'g'))) await file.write(bytes, index + 20);
    await file.close();
  };
  return { client: member.client(), events, flip };
}

const readers: Record<string, (client: Client) => Promise<unknown>> = {
  'a get': async (client) => assert.equal((await client.get('k/100'))?.value, textOf(100)),
  'a range': async (client) => {
    for await (const { key, value } of client.range({ prefix: 'k/' }))
      assert.equal(value, textOf(Number(key.slice(2))));
  },
  'a watch of the past': async (client) => {
    let count = 0;
    for await (const event of client.watch({ prefix: 'k/' }, { fromRevision: 1 })) {
      assert.equal(event.current?.value, textOf(Number(event.key.slice(2))));
      if (++count === keys) break;
    }
  },
  'a transaction that only reads': (client) => client.transaction().do(op.get('k/100')).commit(),
  'a comparison in a transaction': (client) =>
    client
      .transaction()
      .if(compare.value('k/100', '=', textOf(100)))
      .do(op.put('other', ''))
      .commit()
      .catch(() => undefined),
  'a compaction': async (client) => client.compact((await client.put('other', '')).revision),
  'a defragmentation': (client) => client.maintenance.defragment().catch(() => undefined),
  'a snapshot': (client) =>
    assert.rejects(async () => {
      for await (const _ of client.maintenance.snapshot());
    }),
};

for (const [name, read] of Object.entries(readers)) {
  test(`a member heals within its process when ${name} meets a damaged page`, { timeout: 30_000 }, async (t) => {
    const { client, events, flip } = await startFilled(t);
    await flip(100);
    await Promise.race([Promise.all([read(client), events.healed.promise]), events.failed.promise]);
    assert.equal((await client.get('k/100'))?.value, textOf(100));
  });
}

test('a member takes a page with one flipped bit from its log, and does not deduce it', async (t) => {
  const { client, events, flip } = await startFilled(t);
  await flip(100, 'y');
  assert.equal((await client.get('k/100'))?.value, textOf(100));
  await Promise.race([events.healed.promise, events.failed.promise]);
});

test('the scrubber finds a damaged page on a real disk, and the member does not start again for the fourth one', async (t) => {
  const { client, events, flip } = await startFilled(t, { 'scrub-interval': '100ms', autopilot: true });
  for (let i = 0; i < 3; i++) {
    events.healed = new Deferred();
    await flip(i);
    await events.healed.promise;
    assert.equal((await client.get(`k/${i}`))?.value, textOf(i));
  }
  await flip(3);
  await Promise.race([events.kept.promise, events.failed.promise]);
  assert.equal((await client.get('k/100'))?.value, textOf(100));
});
