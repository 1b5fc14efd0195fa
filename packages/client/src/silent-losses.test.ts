import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { startTestCluster, type TestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import { json, type StandardSchema } from './index.ts';

const waitMs = 10_000;
let cluster: TestCluster;

before(async () => {
  cluster = await startTestCluster();
});

after(() => cluster.stop());

function connect(t: TestContext) {
  const warnings: string[] = [];
  const client = cluster.connect({ onWarning: (message) => warnings.push(message) });
  t.after(() => client.close());
  return { client, warnings };
}

test('a mirror and its subscribers continue after a subscriber has read an invalid value', async (t) => {
  const { client, warnings } = connect(t);
  await client.put('config/limit', '10');
  const config = await client.namespace('config/', json()).mirror('');
  const [values, keys]: [unknown[], string[]] = [[], []];
  config.subscribe((changes) => values.push(...changes.map(({ current }) => current?.value)));
  config.subscribe(async (changes) => changes.map(({ current }) => current?.value));
  config.subscribe((changes) => keys.push(...changes.map(({ key }) => key)));
  await config.waitFor((await client.put('config/other', '{"a":1,}')).revision);
  await config.waitFor((await client.put('config/limit', '20')).revision);
  assert.deepEqual([config.get('limit')?.value, config.isFollowing], [20, true]);
  assert.deepEqual([values, keys, warnings.length], [[20], ['other', 'limit'], 2]);
  for (const warning of warnings) assert.match(warning, /^a subscriber of a mirror has failed: .*not JSON/);
});

test('each read of a closed mirror throws, also in a loop that has begun', async (t) => {
  const { client, warnings } = connect(t);
  await client.put('closed', 'last');
  const mirror = await client.mirror('closed');
  const loop = mirror[Symbol.iterator]();
  await mirror.close();
  assert.deepEqual([mirror.isFollowing, warnings], [false, []]);
  for (const read of [() => mirror.get('closed'), () => mirror.has('closed'), () => mirror.size, () => loop.next()])
    assert.throws(read, /the mirror was closed/);
  await assert.rejects(mirror.waitFor(1), /the mirror was closed/);
});

test('a watch that its callback has ended rejects, and no longer counts as following', async (t) => {
  const { client } = connect(t);
  const watch = client.watch('watched');
  await watch.created;
  assert.equal(watch.isFollowing, true);
  const failing = watch.forEach(() => {
    assert.fail('broken');
  });
  await Promise.all([assert.rejects(failing, /broken/), client.put('watched', '')]);
  assert.equal(watch.isFollowing, false);
});

test('a task that throws releases its lock, and an invalid value of a leader ends no observer', async (t) => {
  const { client, warnings } = connect(t);
  await assert.rejects(
    client.withLock('lock', () => assert.fail('broken')),
    /broken/,
  );
  assert.equal((await client.tryLock('lock'))?.isHeld, true);
  const leadership = await client.elect('election', '{');
  const leaders = client.withValues(json()).election('election').observe();
  const { value: invalid } = await leaders.next();
  assert.throws(() => invalid?.value, { name: 'InvalidValueError' });
  await leadership.proclaim('1');
  assert.equal((await leaders.next()).value?.value, 1);
  await leaders.return();
  assert.deepEqual(warnings, []);
});

test('update stores neither the output of a transform nor a value without its unknown fields', async (t) => {
  const { client } = connect(t);
  type Settings = { timeout: number; retries: number };
  const validate = (value: unknown) => {
    const { timeout, retries } = value as Settings;
    return { value: { timeout: timeout * 1000, retries } };
  };
  const schema: StandardSchema<Settings> = { '~standard': { version: 1, vendor: 'test', validate } };
  const typed = client.withValues(json(schema));
  const create = () => ({ timeout: 2, retries: 1, owner: 'ann' });
  await typed.updateStored('settings', create);
  // @ts-expect-error
  await assert.rejects(typed.updateStored('settings', () => null));
  const result = await typed.update('settings', (old) => ({ ...(old as Settings), retries: 2 }), { previous: true });
  assert.deepEqual([result.value, result.previous?.value.timeout], [{ timeout: 2000, retries: 2 }, 2000]);
  const slower = typed.update('settings', () => ({ timeout: 3000, retries: 2 }));
  await assert.rejects(slower, { name: 'InvalidValueError' });
  assert.equal((await client.get('settings'))?.value, '{"timeout":2,"retries":2,"owner":"ann"}');
});

test('a mirror does not count as following during an outage', async (t) => {
  const mirror = await connect(t).client.mirror('outage');
  await (await cluster.leader()).stop();
  await waitUntil('the interruption', waitMs, () => !mirror.isFollowing);
  assert.equal(mirror.signal.aborted, false);
});
