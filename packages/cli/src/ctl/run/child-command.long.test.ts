import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, type TestContext, test } from 'node:test';
import { attempt } from '@quorate/base';
import { bundleDir, waitUntil } from '@quorate/harness';
import { startInMemory } from '../../testing/servers.ts';

const main = join(bundleDir, 'main.js');
const skip = process.platform !== 'linux' && 'reads /proc';
const runs = (pid: number) => /\) [^Z]/.test(attempt(() => readFileSync(`/proc/${pid}/stat`, 'utf8')) ?? '');

/** Prints the pids of an orphan in its own session, of a child without the variables, and of the command itself. */
const family = 'a=$(setsid sleep 99 >/dev/null 2>&1 & echo $!); env -i sleep 99 & echo $a $! $$; wait';

/** Runs a command of ctl in its own process group, as a shell does. Its connections pass a relay that can pause. */
async function start(t: TestContext, words: readonly string[], script: string) {
  const member = await startInMemory(t);
  const sockets: Socket[] = [];
  let isCut = false;
  const relay = createServer((near) => {
    sockets.push(near.on('error', () => {}));
    if (isCut) return;
    const far = connect(Number(new URL(member.clientUrls[0] as string).port), '127.0.0.1').on('error', () => {});
    sockets.push(near.pipe(far));
    far.pipe(near);
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  const endpoints = `--endpoints=127.0.0.1:${(relay.address() as { port: number }).port}`;
  const ctl = spawn(process.execPath, [main, 'ctl', endpoints, ...words, '--', 'sh', '-c', script], {
    detached: true,
    env: { ...process.env, ETCD_LOCK_KEY: 'of an outer lock' },
  });
  const exited = once(ctl, 'exit');
  const lines = createInterface(ctl.stdout)[Symbol.asyncIterator]();
  const nextLine = async () => String((await lines.next()).value);
  const client = member.client();
  await client.put('key', '');
  let line = await nextLine();
  while (!/^\d/.test(line)) line = await nextLine();
  const pids = line.split(' ').map(Number);
  t.after(() => {
    for (const pid of [ctl.pid as number, ...pids].filter(runs)) attempt(() => process.kill(pid, 'SIGKILL'));
    for (const socket of sockets) socket.destroy();
    relay.close();
  });
  const cut = () => {
    isCut = true;
    for (const socket of sockets) socket.unpipe();
  };
  return { ctl, exited, client, pids, nextLine, cut };
}

describe('a command of ctl', { concurrency: 3, skip, timeout: 60_000 }, () => {
  test('ends with its children before another client gets the lock in an outage, even if it ignores SIGTERM', async (t) => {
    const { exited, client, pids, cut } = await start(t, ['lock', '--ttl=3', 'job'], `trap '' TERM; ${family}`);
    cut();
    await client.lock('job');
    assert.deepEqual(pids.filter(runs), []);
    assert.deepEqual(await exited, [1, null]);
  });

  test('gets SIGTERM first, and its exit code 0 does not hide the lost lock', async (t) => {
    const script = `trap 'echo stopping; exit 0' TERM; ${family}`;
    const { exited, nextLine, cut } = await start(t, ['lock', '--ttl=3', 'job'], script);
    cut();
    assert.equal(await nextLine(), 'stopping');
    assert.deepEqual(await exited, [1, null]);
  });

  test('ends when its key is deleted', async (t) => {
    const { exited, client, pids, nextLine } = await start(
      t,
      ['lock', 'job'],
      family.replace('wait', 'echo $ETCD_LOCK_KEY; wait'),
    );
    await client.delete(await nextLine());
    assert.deepEqual([await exited, pids.filter(runs)], [[1, null], []]);
  });

  test('gets the SIGTERM of ctl, and keeps the lock until it has ended with its children', async (t) => {
    const script = `trap 'echo stopping' TERM; trap 'exit 7' USR1; ${family}; wait`;
    const { ctl, exited, client, pids, nextLine } = await start(t, ['lock', 'job'], script);
    ctl.kill('SIGTERM');
    assert.equal(await nextLine(), 'stopping');
    assert.equal(await client.tryLock('job'), undefined);
    process.kill(pids[2] as number, 'SIGUSR1');
    await client.lock('job');
    assert.deepEqual([pids.filter(runs), await exited], [[], [7, null]]);
  });

  test('ends when ctl is killed', async (t) => {
    const { ctl, pids } = await start(t, ['lock', 'job'], family);
    ctl.kill('SIGKILL');
    await waitUntil('the end of the command', 30_000, () => !pids.some(runs));
  });

  test('may leave a service running when it succeeds', async (t) => {
    const { exited, client, pids } = await start(t, ['lock', 'job'], 'sleep 99 & echo $!');
    assert.deepEqual([await exited, pids.map(runs)], [[0, null], [true]]);
    assert.ok(await client.tryLock('job'));
  });

  for (const words of [
    ['lock', 'job'],
    ['watch', 'key', '--rev=1'],
  ])
    test(`outlives a logout under nohup, and ends with ${words[0]} at SIGTERM`, async (t) => {
      const script = `trap 'echo hangup' HUP; trap 'echo stopping; exit 0' TERM; ${family}; wait`;
      const { ctl, exited, pids, nextLine } = await start(t, words, script);
      process.kill(-(ctl.pid as number), 'SIGHUP');
      ctl.kill('SIGTERM');
      assert.equal(await nextLine(), 'stopping');
      await exited;
      assert.deepEqual(pids.slice(1).filter(runs), []);
    });
});
