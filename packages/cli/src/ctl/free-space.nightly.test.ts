import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { freePort, launchCluster, PeerNetwork, type ServerKind, serverProgram, skipWithout } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { runProgram } from '../command-line/testing/run-program.ts';
import { startInMemory } from '../testing/servers.ts';
import { runCtl } from './main.ts';

const quotaBytes = 2_000_000;
const value = 'x'.repeat(40_000);

const ctlWith = (flags: string) => (line: string) =>
  runProgram((program) => runCtl('ctl', `${flags} ${line}`.split(' '), program));
type Ctl = ReturnType<typeof ctlWith>;

/** Writes until the alarm NOSPACE is active. */
async function fill(ctl: Ctl, keyOf: (i: number) => string = () => 'k'): Promise<void> {
  for (let i = 0; ; i++) {
    const { code, stderr } = await ctl(`put ${keyOf(i)} ${value}`);
    if (code !== 0) return assert.match(stderr, /database space exceeded/);
  }
}

async function enableAuth(ctl: Ctl): Promise<void> {
  for (const line of ['user add root:secret', 'user grant-role root root', 'user add app:secret', 'auth enable'])
    assert.equal((await ctl(line)).code, 0, line);
}

async function startThree(t: TestContext, kind: ServerKind) {
  // The compaction is slow, so a defragmentation that does not wait for it frees too little.
  const batchFlag = kind === 'etcd34' ? '--experimental-compaction-batch-limit' : '--compaction-batch-limit';
  const extraArgs = [`--quota-backend-bytes=${quotaBytes}`, '--bcrypt-cost=4', `${batchFlag}=2`];
  const servers = await launchCluster([kind, kind, kind], undefined, { extraArgs });
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  return { servers, endpoints: `--endpoints=${servers[0]?.clientUrl}` };
}

for (const kind of ['quorate', 'etcd34', 'etcd37'] as const) {
  const skip = kind !== 'quorate' && skipWithout(serverProgram(kind));
  test(`free-space lets a full cluster of ${kind} with users accept writes again`, { skip }, async (t) => {
    const { endpoints } = await startThree(t, kind);
    await enableAuth(ctlWith(endpoints));
    const ctl = ctlWith(`${endpoints} --user=root:secret`);
    await fill(ctl);
    const { code, stdout, stderr } = await ctl('free-space');
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(
      stdout,
      /^Compacted the history up to revision \d+\.\n(Defragmented member-\d: [\d.]+ MB before, \d+ kB now \(\d% of its quota of 2.0 MB\)\.\n){3}(Disarmed the alarm NOSPACE of member-\d\.\n)+$/,
    );
    assert.equal((await ctl('get k --print-value-only')).stdout, `${value}\n`);
    assert.equal((await ctl('put k small')).code, 0);

    // The file of etcd grows in large steps, so the first alarms come while the keys still fit.
    let full = { code: 0, stderr: '' };
    for (let round = 0; full.code === 0 && round < 20; round++) {
      await fill(ctl, (i) => `live/${round}/${i}`);
      full = await ctl('free-space');
    }
    assert.equal(full.code, 1);
    assert.match(full.stderr, /current keys still fill the quota of .*\nNo alarm was disarmed/);
    assert.match((await ctl('alarm list')).stdout, /NOSPACE/);
  });
}

test('free-space waits until a member of etcd knows the token', {
  skip: skipWithout(serverProgram('etcd37')),
}, async (t) => {
  const network = new PeerNetwork();
  const servers = await launchCluster(['etcd37', 'etcd37', 'etcd37'], network, { extraArgs: ['--bcrypt-cost=4'] });
  t.after(() => Promise.all(servers.map((server) => server.kill())).then(() => network.close()));
  const endpoints = `--endpoints=${servers.map(({ clientUrl }) => clientUrl)}`;
  await enableAuth(ctlWith(endpoints));
  for (const from of [1, 2, 3]) for (const to of [1, 2, 3]) network.delay(`member-${from}`, `member-${to}`, 50);
  const { code, stderr } = await ctlWith(`${endpoints} --user=root:secret`)('free-space');
  assert.deepEqual([code, stderr], [0, '']);
});

test('free-space frees the members that respond, and fails because of an unreachable member', async (t) => {
  const { servers, endpoints } = await startThree(t, 'quorate');
  const ctl = ctlWith(endpoints);
  await fill(ctl);
  await servers[2]?.stop();
  const { code, stdout, stderr } = await ctl('free-space');
  assert.deepEqual([code, stdout.match(/Defragmented/g)?.length], [1, 2]);
  assert.match(stderr, /^Error: member-3 is unreachable \(\S+ connection refused\), and was not defragmented/);
  assert.equal((await ctl('put k small')).code, 0);
});

test('free-space works with TLS, needs the role root, and can be repeated', async (t) => {
  const [authority, folder] = [new Authority(), new CertificateFolder()];
  t.after(() => folder.remove());
  // An embedded member would otherwise compact, and end the alarm before the command does.
  const flags = { 'quota-backend-bytes': quotaBytes, 'bcrypt-cost': 4, 'auto-compaction-retention': 0 };
  const member = await startInMemory(t, {
    clientUrls: ['https://127.0.0.1:0'],
    clientTls: authority.issueFiles(folder),
    flags,
  });
  const ctl = ctlWith(`--endpoints=${member.clientUrls} --cacert=${folder.write(authority.certificate)}`);
  await fill(ctl);
  await enableAuth(ctl);
  assert.match((await ctl('free-space')).stderr, /name a user with --user/);
  assert.match((await ctl('free-space --user=app:secret')).stderr, /use a user with the role root/);
  assert.match((await ctl('free-space --user=root:secret')).stdout, /Disarmed the alarm NOSPACE/);
  const again = await ctl('free-space --user=root:secret');
  assert.equal(again.code, 0);
  assert.match(again.stdout, /^The history is compacted already.*No alarm NOSPACE is active/s);
});

test('free-space leaves other alarms active', async (t) => {
  const member = await startInMemory(t);
  const ctl = ctlWith(`--endpoints=${member.clientUrls}`);
  const raise = (alarm: string | number) =>
    fetch(`${member.clientUrls[0]}/v3/maintenance/alarm`, {
      method: 'POST',
      body: JSON.stringify({ action: 'ACTIVATE', memberID: '7', alarm }),
    });
  await raise('NOSPACE');
  await raise(9);
  assert.match((await ctl('free-space')).stdout, /Disarmed the alarm NOSPACE.*\nAnother alarm stays active/);
  await raise('CORRUPT');
  assert.match((await ctl('free-space')).stderr, /the compaction has failed: .*corrupt cluster/);
  assert.match((await ctl('alarm list')).stdout, /CORRUPT/);
});

test('free-space changes nothing if the endpoints belong to two clusters, or if the arguments are wrong', async (t) => {
  const [one, other] = await Promise.all([startInMemory(t), startInMemory(t)]);
  const ctl = ctlWith(`--endpoints=${one.clientUrls}`);
  await ctl('put k 1');
  await ctl('put k 2');
  assert.match((await ctl(`--endpoints=${other.clientUrls} free-space`)).stderr, /belongs to another cluster/);
  for (const line of ['free-space now', 'free-space -w json']) assert.notEqual((await ctl(line)).code, 0);
  assert.equal((await ctl('get k --rev=2')).stdout, 'k\n1\n');
});

test('free-space skips a learner, and stops at a member that exceeds the timeout', async (t) => {
  const member = await startInMemory(t);
  const ctl = ctlWith(`--endpoints=${member.clientUrls}`);
  await ctl(`member add new --learner --peer-urls=http://127.0.0.1:${await freePort()}`);
  const { code, stdout } = await ctl('free-space');
  assert.equal(code, 0);
  assert.match(stdout, /Skipped \S+, because a learner/);

  let resume = () => {};
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  t.after(() => resume());
  let isSlow = false;
  const disk = new MemoryDisk({ settle: async (_, path) => (isSlow && path.includes('defrag') ? resumed : undefined) });
  const slow = await startInMemory(t, { disk });
  isSlow = true;
  const { stderr } = await ctlWith(`--endpoints=${slow.clientUrls}`)('free-space --command-timeout=1s');
  assert.match(stderr, /no response within 1s.*\nThat member may still be busy.*\nNo alarm was disarmed/);
});
