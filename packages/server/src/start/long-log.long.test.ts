import assert from 'node:assert/strict';
import fs from 'node:fs';
import { type TestContext, test } from 'node:test';
import { connect } from '@quorate/client';
import {
  launch,
  prepareCluster,
  prepareServer,
  type RunningServer,
  type ServerKind,
  serverProgram,
  skipWithout,
  waitUntil,
} from '@quorate/harness';

const mebibyte = 1024 * 1024;
const timeoutMs = 90_000;
const common = { startTimeoutMs: timeoutMs, extraArgs: ['--unsafe-no-fsync'] };

/** Writes ten keys in turn. The value begins with the number of the write. */
async function putValues(server: RunningServer, count: number, bytes: number): Promise<void> {
  const client = connect(server.endpoint);
  const numbers = Array.from({ length: count }, (_, number) => number);
  const width = bytes > 100_000 ? 1 : 10;
  try {
    for (let start = 0; start < count; start += width) {
      const batch = numbers.slice(start, start + width);
      await Promise.all(batch.map((number) => client.put(`k${number % 10}`, `${number}`.padEnd(bytes))));
    }
  } finally {
    await client.close();
  }
}

async function start(t: TestContext, options: Parameters<typeof launch>[0]): Promise<RunningServer> {
  const server = await launch(options);
  t.after(() => server.kill());
  return server;
}

const skip = process.platform !== 'linux' && 'only Linux has /proc';

test('a start keeps little of a log of 243 MB, and counts all of it towards the next snapshot', { skip }, async (t) => {
  const options = await prepareServer('quorate', common);
  const first = await start(t, options);
  await putValues(first, 8100, 30_000);
  await first.stop();
  assert.doesNotMatch(first.child.log, /triggering snapshot/);
  const second = await start(t, options);
  const status = fs.readFileSync(`/proc/${second.child.pid}/status`, 'utf8');
  const bytes = 1024 * Number(/RssAnon:\s+(\d+) kB/.exec(status)?.[1]);
  t.diagnostic(`${Math.round(bytes / mebibyte)} MiB`);
  // The whole log takes about 290 MiB.
  assert.ok(bytes < 220 * mebibyte, `${bytes / mebibyte} MiB`);
  await putValues(second, 30, 1_000_000);
  await second.child.waitForLog(/saved snapshot to disk/);
});

/** Restarts a cluster in which one follower lacks some writes. @returns whether the follower has got a snapshot */
async function needsSnapshot(t: TestContext, kind: ServerKind, count: number, bytes: number, flags: string[] = []) {
  const members = await prepareCluster([kind, kind, kind], { ...common, extraArgs: [...common.extraArgs, ...flags] });
  const startAll = (some: typeof members) => Promise.all(some.map((options) => start(t, options)));
  const [writer, other, follower] = (await startAll(members)) as [RunningServer, RunningServer, RunningServer];
  await follower.stop();
  await putValues(writer, count, bytes);
  await Promise.all([writer.stop(), other.stop()]);
  // The leader applies a further write before it learns what the follower lacks.
  await (await startAll(members.slice(0, 2)))[0]?.put('later', '1');
  const [returned] = (await startAll(members.slice(2))) as [RunningServer];
  await waitUntil('the follower', timeoutMs, async () => (await returned.get('later', { serializable: true })) === '1');
  assert.equal(await returned.get(`k${(count - 1) % 10}`, { serializable: true }), `${count - 1}`.padEnd(bytes));
  return /applied snapshot/.test(returned.child.log);
}

for (const kind of ['quorate', 'etcd37'] as const) {
  const options = { skip: skipWithout(serverProgram(kind)) };
  for (const [count, bytes] of [
    [40, 1_000_000],
    [4000, 8000],
  ] as const) {
    test(
      `${kind} sends no snapshot after a restart to a follower that lacks ${count} values of ${bytes} bytes`,
      options,
      async (t) => assert.equal(await needsSnapshot(t, kind, count, bytes), false),
    );
  }
}

// With this limit, 25 MB exceed the memory for the log, and cause no snapshot on disk yet.
test('a leader with a memory limit sends no snapshot after a restart either', async (t) =>
  assert.equal(await needsSnapshot(t, 'quorate', 25, 1_000_000, ['--memory-limit=256MiB']), false));

test('a follower that lacks more than --snapshot-catchup-entries gets a snapshot after a restart', async (t) =>
  assert.equal(await needsSnapshot(t, 'quorate', 40, 1_000_000, ['--snapshot-catchup-entries=30']), true));
