import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { get } from 'node:https';
import { describe, test } from 'node:test';
import { services } from '@quorate/api';
import { connect } from '@quorate/client';
import {
  Child,
  freePort,
  launch,
  prepareCluster,
  prepareServer,
  programOnPath,
  type RunningServer,
  SmallVolume,
  scratchDir,
  skipWithout,
  volumePrograms,
  waitUntil,
} from '@quorate/harness';

const credentials = { user: 'root', password: 'secret' };
const mebibyte = 1024 * 1024;
const waitMs = 30_000;

/** Returns the options that put the data and all kinds of logs into one folder. */
function filesIn(folder: string, ...flags: string[]) {
  const extraArgs = [
    `--log-outputs=${folder}/member.log,stderr,stdout`,
    '--log-level=debug',
    '--enable-log-rotation',
    '--log-rotation-config-json={"maxsize":1,"maxbackups":1,"compress":true}',
    `--audit-log=${folder}/audit.log`,
    '--bcrypt-cost=4',
    ...flags,
  ];
  return { dataDir: `${folder}/data`, logFile: `${folder}/standard.log`, extraArgs };
}

/** The audit log is written only while authentication is on. */
async function enableAuth(member: RunningServer): Promise<void> {
  await member.post('auth/user/add', { name: 'root', password: credentials.password });
  await member.post('auth/user/grant', { user: 'root', role: 'root' });
  await member.post('auth/enable', {});
}

/** Any other system call that names a file of the member fails the test. */
const readingCall = /^(?:pread64|statx|fstat|newfstatat)\(|^ioctl\(.*, TCGETS/;

describe('a serving member', { concurrency: true, timeout: 120_000 }, () => {
  test('only reads its files on the main thread', {
    skip: skipWithout(...['strace', 'flock'].map(programOnPath)),
  }, async (t) => {
    const [folder, trace] = [scratchDir('files'), `${scratchDir('trace')}/calls`];
    const files = filesIn(folder, '--snapshot-count=20');
    const member = await launch({ ...(await prepareServer('quorate')), ...files });
    t.after(() => member.kill());
    // Without -f, strace follows only the main thread. With -y, it prints the path of each descriptor.
    const tracer = new Child('strace', ['-y', '-s0', '-o', trace, '-p', `${member.child.pid}`]);
    await tracer.waitForLog(/attached/);
    await enableAuth(member);
    await using client = connect(member.clientUrl, { credentials, timeoutMs: waitMs });
    renameSync(`${folder}/audit.log`, `${folder}/audit.old`);
    appendFileSync(`${folder}/member.log`, '\n'.repeat(mebibyte));
    const count = (path: string, ending: string) => readdirSync(path).filter((name) => name.endsWith(ending)).length;
    while (count(`${files.dataDir}/member/wal`, '.wal') < 2) await client.put('key', 'x'.repeat(mebibyte));
    await client.compact((await client.put('key', '')).revision, { physical: true });
    await client.call(services.Maintenance.methods.Defragment, {});
    for await (const _ of client.maintenance.snapshot());
    await (await fetch(`${member.clientUrl}/metrics`)).text();
    await waitUntil('the rotated log', waitMs, () => count(folder, '.gz') > 0);
    await client.close();
    await member.stop();
    await tracer.stop();

    const calls = readFileSync(trace, 'utf8')
      .split('\n')
      .filter((line) => line.includes(folder));
    assert.ok(calls.length > 0);
    assert.deepEqual(
      calls.filter((line) => !readingCall.test(line)),
      [],
    );
  });

  test('renews leases and answers probes on a frozen volume, and writes its logs afterwards', {
    skip: skipWithout(...volumePrograms()),
  }, async (t) => {
    const volume = await SmallVolume.mount('ext4', 400);
    const secureUrl = `https://127.0.0.1:${await freePort()}`;
    const [first, second, third] = await prepareCluster(['quorate', 'quorate', 'quorate']);
    assert.ok(first && second && third);
    // The third member starts last, so it is a follower.
    const others = await Promise.all([launch(first), launch(second)]);
    const urls = `--listen-client-urls=http://127.0.0.1:${third.clientPort},${secureUrl}`;
    // The first call that hangs fills this thread pool.
    const env = { UV_THREADPOOL_SIZE: '1' };
    const follower = await launch({ ...third, env, ...filesIn(volume.path, '--auto-tls', urls) });
    let thaw = async () => {};
    t.after(async () => {
      await thaw();
      await Promise.all([follower, ...others].map((member) => member.kill()));
      await volume.close();
    });
    await enableAuth(follower);
    await using client = connect(follower.clientUrl, { credentials });
    await using other = connect(others[0].clientUrl, { credentials });
    const { LeaseGrant, LeaseKeepAlive, LeaseTimeToLive } = services.Lease.methods;
    const grant = (ttl: number) => client.call(LeaseGrant, LeaseGrant.request.create({ ttl }));
    const [renewed, abandoned] = [await grant(4), await grant(5)];

    thaw = await volume.freeze();
    let renewals = 0;
    await waitUntil(
      'the end of the longer lease, which nobody renews',
      waitMs,
      async () => {
        const signal = AbortSignal.timeout(4_000);
        await other.put('key', 'value');
        for await (const { ttl } of client.stream(LeaseKeepAlive, { id: renewed.id }, { signal })) {
          assert.equal(ttl, 4);
          renewals++;
          break;
        }
        const [response] = await once(
          get(`${secureUrl}/version`, { signal, agent: false, rejectUnauthorized: false }),
          'response',
        );
        assert.equal(response.resume().statusCode, 200);
        for (const page of ['livez', 'metrics'])
          await (await fetch(`${follower.clientUrl}/${page}`, { signal })).text();
        return (await other.call(LeaseTimeToLive, { id: abandoned.id, keys: false })).ttl < 0;
      },
      200,
    );

    await thaw();
    await client.close();
    assert.equal(await follower.stop(), 'signal SIGTERM');
    const read = (name: string) => readFileSync(`${volume.path}/${name}`, 'utf8');
    assert.equal(read('audit.log').match(/LeaseKeepAlive/g)?.length, renewals);
    for (const name of ['member.log', 'standard.log']) assert.match(read(name), /received signal.*closed etcd server/s);
  });
});
