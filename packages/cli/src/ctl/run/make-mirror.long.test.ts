import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Client } from '@quorate/client';
import { bundleDir, Child, freePort, scratchDir, waitUntil } from '@quorate/harness';
import { startInMemory } from '../../testing/servers.ts';

const bundle = join(bundleDir, 'ctl.cjs');
const timeoutMs = 20_000;

async function keysOf(client: Client): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of client.range({ prefix: 'k/' })) keys.push(key.slice(2));
  return keys;
}

async function setUp(t: TestContext) {
  const members = { source: await startInMemory(t), target: await startInMemory(t) };
  const state = join(scratchDir('mirror'), 'state');
  const start = (...flags: string[]) => {
    const words = ['make-mirror', '--prefix=k/', `--state-file=${state}`, `--endpoints=${members.source.clientUrls}`];
    const child = new Child(process.execPath, [bundle, 'ctl', ...words, ...flags, `${members.target.clientUrls}`]);
    t.after(() => child.signal('SIGKILL'));
    return child;
  };
  const [source, target] = [members.source.client(), members.target.client()];
  let rounds = 0;
  /** Returns when the mirror has copied all earlier changes. */
  const whenCopied = async (client = source) => {
    const value = String(++rounds);
    await client.put('k/~', value);
    await waitUntil('the copy', timeoutMs, async () => (await target.get('k/~'))?.value === value);
  };
  const kill = (child: Child) => {
    child.signal('SIGKILL');
    return child.exited;
  };
  const mirrorOnce = async (...flags: string[]) => {
    const child = start(...flags);
    // The second change passes through the watch.
    for (let i = 0; i < 2; i++) await whenCopied(members.source.client());
    await kill(child);
  };
  const refusal = async () => {
    const child = start();
    assert.equal(await child.expectExit(), 1);
    assert.match(child.stderr, /--unknown-keys=keep.*--unknown-keys=delete/s);
    return child.stderr;
  };
  const compact = async () => source.compact((await source.put('other', '')).revision);
  return { members, source, target, state, start, whenCopied, kill, mirrorOnce, refusal, compact };
}

test('a restarted mirror deletes what it has written and the source has deleted, and no other key', async (t) => {
  const { source, target, state, mirrorOnce, compact } = await setUp(t);
  await target.put('k/before', '1');
  for (const key of ['k/a', 'k/secret', 'k/again']) await source.put(key, '1');
  await mirrorOnce();
  await source.delete('k/again');
  await mirrorOnce();
  for (const key of ['k/later', 'k/again']) await target.put(key, '1');
  await source.delete('k/secret');
  await compact();
  await mirrorOnce();
  assert.deepEqual(await keysOf(target), ['a', 'again', 'before', 'later', '~']);
  assert.equal((await target.get('k/a'))?.version, 1);
  assert.doesNotMatch(readFileSync(state, 'utf8'), /k\//);
});

test('a mirror without its state stops at a key that the source has had, until the user chooses', async (t) => {
  const { source, target, state, mirrorOnce, refusal } = await setUp(t);
  await target.put('k/foreign', '1');
  await source.put('k/a', '1');
  await mirrorOnce();
  await source.delete('k/a');
  await source.put('k/new', '1');
  rmSync(state);
  assert.match(await refusal(), /source lacks: "k\/a"\. /);
  assert.deepEqual(await keysOf(target), ['a', 'foreign', '~']);
  await mirrorOnce('--unknown-keys=delete');
  assert.deepEqual(await keysOf(target), ['foreign', 'new', '~']);
});

test('a mirror asks only once about the keys that a compacted source may have had', async (t) => {
  const { target, mirrorOnce, refusal, compact } = await setUp(t);
  await target.put('k/foreign', '1');
  await compact();
  await refusal();
  await mirrorOnce('--unknown-keys=keep');
  await mirrorOnce();
  assert.deepEqual(await keysOf(target), ['foreign', '~']);
});

test('a mirror stops at a key that another client has changed since the mirror wrote it', async (t) => {
  const { source, target, mirrorOnce, refusal } = await setUp(t);
  await source.put('k/a', '1');
  await mirrorOnce();
  await source.delete('k/a');
  await target.put('k/a', '2');
  await refusal();
});

test('a mirror deletes nothing when its source was replaced, also at a higher revision', async (t) => {
  const { members, source, target, mirrorOnce, refusal } = await setUp(t);
  await source.put('k/a', '1');
  await mirrorOnce();
  members.source = await startInMemory(t);
  const other = members.source.client();
  for (let i = 0; i < 9; i++) await other.put('other', '');
  await other.compact(9);
  assert.match(await refusal(), /emptied, restored or replaced/);
  assert.deepEqual(await keysOf(target), ['a', '~']);
});

test('a mirror leaves a foreign file at the path of its state', async (t) => {
  const { state, start } = await setUp(t);
  writeFileSync(state, 'notes\n');
  assert.deepEqual([await start().expectExit(), readFileSync(state, 'utf8')], [1, 'notes\n']);
});

test('a mirrored key lives as long as its lease at the source, and expires without the mirror', async (t) => {
  const { source, target, start, whenCopied, kill } = await setUp(t);
  const leaseOf = async (key: string) => (await target.get(key))?.lease;
  const lease = await source.grantLease(2);
  await source.put('k/early', '1', { lease });
  let mirror = start();
  await whenCopied();
  await source.put('k/late', '1', { lease });
  await source.put('k/dead', '1', { lease: await source.leases.grantOnce(3) });
  await whenCopied();
  await waitUntil('the end of the dead key', timeoutMs, async () => (await target.get('k/dead')) === undefined);
  assert.deepEqual([await keysOf(target), (await target.get('k/early'))?.version], [['early', 'late', '~'], 1]);
  const first = (await leaseOf('k/early')) ?? assert.fail();
  assert.equal(await leaseOf('k/late'), first);
  await target.leases.revoke(first);
  await waitUntil('the keys again', timeoutMs, async () => (await keysOf(target)).length === 3);
  const second = await leaseOf('k/late');
  await kill(mirror);
  mirror = start(`--rev=${(await source.put('other', '')).revision}`);
  await whenCopied();
  assert.ok(![undefined, second].includes(await leaseOf('k/late')));
  await kill(mirror);
  await waitUntil('the end of the leases', timeoutMs, async () => (await keysOf(target)).length === 1);
});

test('a mirror waits for a destination that is down for longer than its timeout', async (t) => {
  const { members, source, start } = await setUp(t);
  const options = { dataDir: scratchDir('mirror'), clientUrls: [`http://127.0.0.1:${await freePort()}`] };
  const startTarget = () => startInMemory(t, { ...options, inMemory: false });
  members.target = await startTarget();
  const child = start('--command-timeout=1s');
  const whenTargetHas = (key: string) =>
    waitUntil('the copy', timeoutMs, async () => (await keysOf(members.target.client())).includes(key));
  await source.put('k/a', '');
  await whenTargetHas('a');
  await members.target.stop();
  await source.put('k/b', '');
  await source.put('k/leased', '', { ttlSeconds: 60 });
  assert.equal(await child.waitForOutput(() => child.stderr.includes('Error'), 2_000), false);
  members.target = await startTarget();
  await whenTargetHas('leased');
  assert.deepEqual(await keysOf(members.target.client()), ['a', 'b', 'leased']);
});
