import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { op } from '@quorate/client';
import { scratchDir, serverProgram, skipWithout, toolProgram } from '@quorate/harness';
import { keysOf, kill, positionOf, setUp, startRelay, until } from '../../testing/mirrors.ts';
import { digestOf } from '../mirror/state-file.ts';

/** An earlier build has put kept=1, gone=1 and again=1, deleted again, and put changed=1 and gone=2, below `k/`. */
const stateFile = `{"version":1,"revision":3,"isComplete":true}
["ETJE3FPrcN7AA9Dd","a4ayc_80_OGda4BO",3]
["mLqADIlD65I7Bv-B","a4ayc_80_OGda4BO",2]
["zWQULB4NUdamuaP_","a4ayc_80_OGda4BO",4]
["zWQULB4NUdamuaP_"]
["4HOCSpcoOfXb49aN","a4ayc_80_OGda4BO",6]
["ETJE3FPrcN7AA9Dd","1HNeOiZeFu7gP1lx",7]
["cut`;

import { runProgram } from '../../command-line/testing/run-program.ts';
import { runCtl } from '../main.ts';

for (const kind of ['quorate', 'etcd37'] as const) {
  const options = { skip: kind !== 'quorate' && skipWithout(serverProgram(kind), toolProgram('etcdutl', '3.7')) };

  test(
    `a mirror of ${kind} continues without a file, copies missing keys, and keeps foreign keys`,
    options,
    async (t) => {
      const { source, target, mirrorOnce, compact } = await setUp(t, kind);
      await target.put('k/before', '1');
      for (const key of ['k/a', 'k/deleted', 'k/again', 'k/missing']) await source.put(key, '1');
      await compact();
      await mirrorOnce();
      await source.delete('k/again');
      await mirrorOnce();
      for (const key of ['k/later', 'k/again']) await target.put(key, '1');
      await target.delete('k/missing');
      await source.delete('k/deleted');
      await mirrorOnce();
      assert.deepEqual(await keysOf(target), ['a', 'again', 'before', 'later', 'missing', '~']);
      assert.equal((await target.get('k/a'))?.version, 1);
    },
  );

  test(`the position in ${kind} advances without events, so a compaction needs no choice`, options, async (t) => {
    const { source, target, start, whenCopied, mirrorOnce } = await setUp(t, kind);
    await target.put('k/foreign', '1');
    const mirror = start();
    await whenCopied();
    await source.put('other', '');
    const { revision } = await source.put('other', '');
    await until('the position', async () => (await positionOf(target)) === revision);
    await kill(mirror);
    await source.compact(revision);
    await mirrorOnce();
    assert.deepEqual(await keysOf(target), ['foreign', '~']);
  });

  test(`a running mirror copies again what a restore of its idle ${kind} destination has lost`, options, async (t) => {
    const { members, source, target, start, whenCopied } = await setUp(t, kind);
    for (const key of ['k/changed', 'k/deleted']) await source.put(key, 'old');
    await target.put('k/foreign', '');
    const mirror = start();
    await whenCopied();
    const restore = await members.target.saveSnapshot();
    await source.delete('k/deleted');
    for (const key of ['k/changed', 'k/new']) await source.put(key, 'new');
    await whenCopied();
    await restore();
    await until('the lost keys', async () => (await target.get('k/new')) !== undefined);
    assert.deepEqual(await keysOf(target), ['changed', 'foreign', 'new', '~']);
    assert.equal((await target.get('k/changed'))?.value, 'new');
    assert.match(mirror.stderr, /the position in the destination has changed/);
  });

  test(`a mirror stops when a restore of its ${kind} source has lost copied keys`, options, async (t) => {
    const { members, source, target, start, whenCopied, mirrorOnce, refusal } = await setUp(t, kind);
    const mirror = start();
    await whenCopied();
    const restore = await members.source.saveSnapshot();
    await source.put('k/lost', '');
    await whenCopied();
    await restore();
    assert.match(await refusal(mirror), /lacks: "k\/lost"\. The source was emptied, restored or replaced/);
    await refusal();
    assert.deepEqual(await keysOf(target), ['lost', '~']);
    await mirrorOnce('--unknown-keys=delete');
    assert.deepEqual(await keysOf(target), ['~']);
  });

  for (const last of ['put', 'delete'])
    test(`a mirror whose last change was a ${last} notices an emptied ${kind} source`, options, async (t) => {
      const { members, source, target, start, whenCopied, refusal } = await setUp(t, kind);
      await source.put('k/a', '1');
      const mirror = start();
      await whenCopied();
      if (last === 'delete') await source.delete('k/~');
      await until('the change', async () => (await keysOf(target)).includes('~') === (last === 'put'));
      await kill(mirror);
      await members.source.empty();
      // After a put, both histories have as many keys. The new history has the higher revision.
      if (last === 'put') for (const key of ['k/x', 'k/y']) await source.put(key, '');
      for (let i = 0; i < 9; i++) await source.put('other', '');
      assert.match(await refusal(), /emptied, restored or replaced/);
    });

  test(`a mirror continues after a crash of its ${kind} destination during a write`, options, async (t) => {
    const { members, source, target, start, whenCopied } = await setUp(t, kind);
    const relay = await startRelay(t, members.target.port);
    const mirror = start({ to: relay.url });
    await whenCopied();
    const isHeld = relay.lose('request', 'k/unsent');
    await source.put('k/unsent', '');
    await isHeld;
    await members.target.restart();
    await whenCopied();
    void relay.lose('response', 'k/applied');
    await source.put('k/applied', '');
    await until('the write', async () => (await target.get('k/applied')) !== undefined);
    await members.target.restart();
    await whenCopied();
    for (const key of ['k/unsent', 'k/applied']) assert.equal((await target.get(key))?.version, 1, key);
    assert.doesNotMatch(mirror.stderr, /compares the keys again/);
  });

  test(`a mirror splits only the revisions that its ${kind} destination cannot accept`, options, async (t) => {
    const { source, target, start, whenCopied } = await setUp(t, kind, ['--max-txn-ops=4']);
    for (const flags of [['--max-txn-ops=4'], []]) {
      const mirror = start({ flags });
      await whenCopied();
      // Without the flag, the mirror learns the limit only from an error.
      for (const [count, isWhole] of [
        [3, true],
        [4, flags.length > 0],
        [11, false],
      ] as const) {
        await source
          .transaction()
          .do(...Array.from({ length: count }, (_, i) => op.put(`k/${count}/${i}`, `${flags}`)))
          .commit();
        await whenCopied();
        const copies = await target.range({ prefix: `k/${count}/` }).toArray();
        assert.deepEqual(
          copies.map(({ value }) => value),
          Array(count).fill(`${flags}`),
        );
        assert.equal(new Set(copies.map(({ modRevision }) => modRevision)).size === 1, isWhole, `${count} keys`);
      }
      await kill(mirror);
    }
  });

  test(`a user of ${kind} who may not write the position learns the remedies, which work`, options, async (t) => {
    const { members, source, target, start, whenCopied } = await setUp(t, kind);
    const root = await members.target.addUser('k/');
    const flags = ['--dest-user=user:secret'];
    const refusal = async () => {
      const child = start({ flags });
      assert.equal(await child.expectExit(), 1);
      assert.match(child.stderr, /--position-key=KEY.*--position-key=none/s);
      return /grant-permission ROLE readwrite (\S+)"/.exec(child.stderr)?.[1] ?? assert.fail(child.stderr);
    };
    await source.put('k/a', '');
    const key = await refusal();
    await root.auth.grantPermission('user', 'read', key);
    await refusal();
    assert.deepEqual(await keysOf(root), []);
    const mirrorOnce = async (...more: string[]) => {
      const child = start({ flags: [...flags, ...more] });
      for (let i = 0; i < 2; i++) await whenCopied(root);
      await kill(child);
    };
    await mirrorOnce('--position-key=none');
    assert.equal(await root.count({ prefix: '' }), 2);
    await root.auth.grantPermission('user', 'readWrite', key);
    await mirrorOnce();
    await mirrorOnce('--position-key=k/position');
    await source.put('k/position', 'of the source');
    await source.delete('k/a');
    await mirrorOnce('--position-key=k/position');
    assert.deepEqual(await keysOf(root), ['position', '~']);
    assert.match((await root.get('k/position'))?.value ?? '', /^{"quorateMirror"/);
    await assert.rejects(target.get('k/~'));
  });
}

test('a mirror that is killed during a write accepts its earlier value of that key', async (t) => {
  const { members, source, target, start, whenCopied, mirrorOnce } = await setUp(t);
  const relay = await startRelay(t, members.target.port);
  await source.put('k/a', 'first');
  const mirror = start({ to: relay.url });
  await whenCopied();
  const isHeld = relay.lose('request', 'second');
  await source.put('k/a', 'second');
  await isHeld;
  await kill(mirror);
  await source.delete('k/a');
  await mirrorOnce();
  assert.deepEqual(await keysOf(target), ['~']);
});

test('a mirror that is killed within a large revision applies the rest after its restart', async (t) => {
  const { members, source, target, start, whenCopied, mirrorOnce } = await setUp(t);
  const relay = await startRelay(t, members.target.port);
  for (const key of 'abcdef') await source.put(`k/old/${key}`, '');
  const mirror = start({ to: relay.url, flags: ['--max-txn-ops=3'] });
  await whenCopied();
  const isHeld = relay.lose('request', 'k/old/e');
  await source.delete({ prefix: 'k/old/' });
  await isHeld;
  await kill(mirror);
  assert.deepEqual(await keysOf(target), ['old/e', 'old/f', '~']);
  await mirrorOnce('--max-txn-ops=1');
  assert.deepEqual(await keysOf(target), ['~']);
});

test('after a compaction of its position, a mirror asks once, and only about keys that the source lacks', async (t) => {
  const { source, target, mirrorOnce, refusal, compact } = await setUp(t);
  await mirrorOnce();
  await source.put('k/a', '');
  await compact();
  await mirrorOnce();
  await source.delete('k/a');
  await source.put('k/new', '');
  await compact();
  assert.match(await refusal(), /lacks: "k\/a"\. The source has compacted/);
  assert.deepEqual(await keysOf(target), ['a', '~']);
  await mirrorOnce('--unknown-keys=keep');
  await mirrorOnce();
  assert.deepEqual(await keysOf(target), ['a', 'new', '~']);
});

test('a mirror with --rev continues at its position, and fails if it has to begin at a compacted revision', async (t) => {
  const { source, target, start, mirrorOnce } = await setUp(t);
  await source.put('k/early', '');
  const { revision } = await source.put('k/first', '');
  await mirrorOnce(`--rev=${revision}`);
  await source.compact((await positionOf(target)) ?? assert.fail());
  await mirrorOnce(`--rev=${revision}`);
  assert.deepEqual(await keysOf(target), ['first', '~']);
  const child = start({ flags: [`--rev=${revision - 1}`] });
  assert.equal(await child.expectExit(), 1);
  assert.match(child.stderr, /Error: .*compacted/);
});

test('without a position key, a mirror deletes at its start only if the user has chosen that', async (t) => {
  const { target, mirrorOnce } = await setUp(t);
  await target.put('k/a', '');
  await mirrorOnce('--position-key=none');
  assert.deepEqual(await keysOf(target), ['a', '~']);
  await mirrorOnce('--position-key=none', '--unknown-keys=delete');
  assert.equal(await target.count({ prefix: '' }), 1);
});

test('a mirror copies a value that leaves no room for the position in its request', async (t) => {
  const { source, target, start, whenCopied } = await setUp(t, 'quorate', ['--max-request-bytes=2000']);
  start();
  await whenCopied();
  const { revision } = await source.put('k/large', 'x'.repeat(1_900));
  await until('the position', async () => (await positionOf(target)) === revision);
  assert.equal((await target.get('k/large'))?.value.length, 1_900);
});

test('a mirror leaves a foreign value in its position key', async (t) => {
  const { target, start } = await setUp(t);
  await target.put('notes', 'mine');
  const child = start({ flags: ['--position-key=notes'] });
  assert.deepEqual([await child.expectExit(), (await target.get('notes'))?.value], [1, 'mine']);
  assert.match(child.stderr, /"notes" of the destination, which has another value/);
});

test('chained mirrors of all keys and a mirror in the other direction copy no position', async (t) => {
  const [first, second] = [await setUp(t), await setUp(t)];
  const [a, b, c] = [first.members.source, first.members.target, second.members.target];
  first.start({ flags: ['--prefix=k/', '--position-key=position'] });
  await first.whenCopied();
  first.start({ from: b.url, to: c.url, flags: ['--prefix='] });
  first.start({ from: b.url, to: a.url, flags: ['--prefix=back/'] });
  second.start({ flags: ['--prefix=k/', '--dest-prefix=second/'] });
  await b.client.put('back/a', '');
  await second.source.put('k/a', '');
  await until('the keys', async () => (await c.client.count({ prefix: '' })) === 5);
  await a.client.put('k/last', '');
  await until('the last key', async () => (await c.client.get('k/last')) !== undefined);
  await until('the other direction', async () => (await a.client.get('back/a')) !== undefined);
  const keys = (await keysOf(c.client, '')).map((key) => key.replace(/^__quorate\/mirror\/.*/, 'own position'));
  assert.deepEqual(keys, ['own position', 'own position', 'back/a', 'k/last', 'k/~', 'second/a']);
});

test('of two processes of one mirror, only one writes, and the other continues when it dies', async (t) => {
  const { source, target, start, whenCopied } = await setUp(t);
  await source.put('k/leased', '', { lease: await source.grantLease(3) });
  const mirrors = [start(), start()];
  const isWaiting = ({ stderr }: { stderr: string }) => stderr.includes('this mirror waits');
  await until('a waiting mirror', async () => {
    await source.put('k/counter', '');
    return mirrors.some(isWaiting);
  });
  await whenCopied();
  const lease = (await target.get('k/leased'))?.lease;
  const before = (await target.get('k/counter'))?.version ?? assert.fail();
  for (let i = 0; i < 20; i++) await source.put('k/counter', '');
  await whenCopied();
  await kill(mirrors.find((one) => !isWaiting(one)) ?? assert.fail('both mirrors wait'));
  await source.put('k/counter', '');
  await whenCopied();
  assert.equal((await target.get('k/counter'))?.version, before + 21);
  assert.ok(![undefined, lease].includes((await target.get('k/leased'))?.lease));
});

test('a mirror leaves the position of a running mirror of another source alone', async (t) => {
  const [{ members, target, start, whenCopied }, other] = await Promise.all([setUp(t), setUp(t)]);
  const flags = ['--position-key=position', '--unknown-keys=delete'];
  start({ flags });
  await whenCopied();
  const second = other.start({ flags, to: members.target.url });
  assert.equal(await second.expectExit(), 1);
  assert.match(second.stderr, /a running mirror of another source.*--position-key/);
  assert.deepEqual(await keysOf(target), ['~']);
  await whenCopied();
  const diff = ['diff', '', `--endpoints=${members.source.url}`, `--dest-endpoints=${members.target.url}`];
  assert.equal((await runProgram((program) => runCtl('ctl', diff, program))).code, 0);
});

test('a first start deletes foreign keys only with --unknown-keys=delete', async (t) => {
  const { target, mirrorOnce } = await setUp(t);
  await target.put('k/foreign', '');
  await mirrorOnce('--unknown-keys=delete');
  assert.deepEqual(await keysOf(target), ['~']);
});

test('a mirror reads an existing state file once', async (t) => {
  const { members, source, target, start, mirrorOnce, whenCopied, refusal, compact } = await setUp(t);
  for (const key of ['k/kept', 'k/gone']) await source.put(key, '1');
  await compact();
  await source.delete('k/gone');
  // The last put in the file has not arrived.
  for (const key of ['k/kept', 'k/gone', 'k/again', 'k/foreign']) await target.put(key, '1');
  await target.put('k/changed', 'by another client');
  const folder = join(scratchDir('mirror'), 'quorate');
  const name = digestOf(JSON.stringify([members.source.url, members.target.url].map((url) => [[url], '6b2f'])));
  const path = join(folder, `mirror-${name}.jsonl`);
  mkdirSync(folder);
  writeFileSync(path, stateFile);
  const atDefaultPath = start({ env: { XDG_STATE_HOME: join(folder, '..') } });
  assert.match(await refusal(atDefaultPath), /lacks: "k\/changed"\. Another client/);
  const mirror = start({ flags: [`--state-file=${path}`, '--unknown-keys=keep'] });
  await whenCopied();
  await kill(mirror);
  assert.deepEqual(await keysOf(target), ['again', 'changed', 'foreign', 'kept', '~']);
  await target.put('k/gone', '1');
  await mirrorOnce(`--state-file=${path}`);
  assert.deepEqual(await keysOf(target), ['again', 'changed', 'foreign', 'gone', 'kept', '~']);
});

test('a state file deletes nothing if the source has another history, and another file is an error', async (t) => {
  const { target, start, refusal } = await setUp(t);
  await target.put('k/gone', '2');
  const path = join(scratchDir('mirror'), 'state');
  const flags = [`--state-file=${path}`];
  writeFileSync(path, stateFile);
  assert.match(await refusal(start({ flags })), /"k\/gone".*emptied, restored or replaced/);
  writeFileSync(path, 'notes\n');
  assert.deepEqual([await start({ flags }).expectExit(), readFileSync(path, 'utf8')], [1, 'notes\n']);
});

test('a mirrored key lives as long as its lease at the source, and expires without the mirror', async (t) => {
  const { source, target, start, whenCopied } = await setUp(t);
  const leaseOf = async (key: string) => (await target.get(key))?.lease;
  const lease = await source.grantLease(2);
  await source.put('k/early', '1', { lease });
  let mirror = start();
  await whenCopied();
  await source.put('k/late', '1', { lease });
  await source.put('k/dead', '1', { lease: await source.leases.grantOnce(3) });
  await whenCopied();
  await until('the end of the dead key', async () => (await target.get('k/dead')) === undefined);
  assert.deepEqual([await keysOf(target), (await target.get('k/early'))?.version], [['early', 'late', '~'], 1]);
  const first = (await leaseOf('k/early')) ?? assert.fail();
  assert.equal(await leaseOf('k/late'), first);
  await target.leases.revoke(first);
  await until('the keys again', async () => (await keysOf(target)).length === 3);
  const second = await leaseOf('k/late');
  await kill(mirror);
  mirror = start({ flags: [`--rev=${(await source.put('other', '')).revision}`] });
  await whenCopied();
  assert.ok(![undefined, second].includes(await leaseOf('k/late')));
  await kill(mirror);
  await until('the end of the leases', async () => (await keysOf(target)).length === 1);
});

test('a mirror waits for a destination that is down for longer than its timeout', async (t) => {
  const { members, source, target, start, whenCopied } = await setUp(t);
  const child = start({ flags: ['--command-timeout=1s'] });
  await whenCopied();
  await members.target.restart(async () => {
    await source.put('k/b', '');
    await source.put('k/leased', '', { ttlSeconds: 60 });
    assert.equal(await child.waitForOutput(() => child.stderr.includes('Error'), 2_000), false);
  });
  await whenCopied();
  assert.deepEqual(await keysOf(target), ['b', 'leased', '~']);
});

test('a mirror continues after a restore of its source that has lost nothing', async (t) => {
  const { members, target, start, whenCopied, mirrorOnce } = await setUp(t);
  await target.put('k/foreign', '');
  const mirror = start();
  await whenCopied();
  await (await members.source.saveSnapshot())();
  await whenCopied();
  await kill(mirror);
  await mirrorOnce();
  assert.deepEqual(await keysOf(target), ['foreign', '~']);
});
