import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { instanceStatus, loadMethods, services } from '@quorate/api';
import { silentLogger, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { JwtTokens } from '../../auth/jwt-tokens.ts';
import { readJwtKeys } from '../../auth/node/jwt-keys.ts';
import { noTokenProvider } from '../../auth/token-provider.ts';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { peerUrlOf, startTimed, TimedMember } from '../../member/testing/timed-cluster.ts';
import { etcdVersion, quorateVersion } from '../../version.ts';
import { ownSettings } from './own-settings.ts';
import { SettingsMonitor } from './settings-monitor.ts';

interface Setup {
  readonly flags?: readonly string[];
  readonly joinToken?: string;
  readonly jwtKey?: string;
  readonly isEtcd?: boolean;
}

const differing = (metrics: MetricsRegistry): string[] =>
  [...metrics.expose().matchAll(/^quorate_setting_differs\{setting="(.*)"\} 1$/gm)].map(([, name]) => `${name}`);

function sha256() {
  const hash = createHash('sha256');
  return { update: (bytes: Uint8Array) => void hash.update(bytes), finish: () => hash.digest() };
}

/** Lets voters with these settings ask each other, and returns the view of the first voter. */
async function compare(t: TestContext, ...setups: readonly Setup[]) {
  const clock = new ManualClock();
  const voters = setups.map((_, i) => ({
    id: BigInt(i),
    name: `m${i}`,
    peerUrls: [`${i}`],
    clientUrls: [],
    isLearner: false,
  }));
  const cluster = { members: voters, voters, member: (id: bigint) => voters[Number(id)] };
  const responses: string[] = [];
  const load = async (url: string, request: string): Promise<string | undefined> => {
    if (setups[Number(url)]?.isEtcd) return undefined;
    responses.push(JSON.stringify(nodes[Number(url)]?.monitor.respond(JSON.parse(request).settingProofs)));
    return responses.at(-1);
  };
  const nodes = setups.map(({ flags = [], joinToken, jwtKey }, i) => {
    const sign = (text: string) => `signed ${joinToken} ${text}`;
    const keys = jwtKey && readJwtKeys('HS256', { privateKey: utf8ToBytes(jwtKey), publicKey: new Uint8Array() });
    const secrets = {
      sha256,
      joinToken: joinToken ? { sign, verify: (text: string, proof: string) => sign(text) === proof } : undefined,
      tokens: keys ? new JwtTokens({ clock, sha256: (bytes) => bytes }, keys, 1) : noTokenProvider,
    };
    const settings = ownSettings(secrets, makeConfig(parseArguments([...flags])));
    const metrics = new MetricsRegistry();
    const deps = { clock, metrics, cluster, settings, logger: silentLogger, peerClient: { load } };
    return {
      metrics,
      monitor: new SettingsMonitor({ ...deps, memberId: BigInt(i), activeSince: () => 0 }, { electionMs: 1000 }),
    };
  });
  const { monitor, metrics } = nodes[0] ?? assert.fail();
  t.after(() => monitor.stop());
  monitor.start();
  const limitsAtStart = monitor.voterLimits;
  await clock.advanceAsync(10_000);
  return { monitor, metrics, responses, limitsAtStart };
}

const withFlags = (...flags: string[]): Setup => ({ flags });

for (const flag of [
  '--quota-backend-bytes=1000000',
  '--memory-limit=1GiB',
  '--max-request-bytes=1000',
  '--max-txn-ops=5',
  '--auto-compaction-retention=0',
  '--auto-compaction-retention=5m',
  '--heartbeat-interval=50',
  '--election-timeout=2000',
  '--auth-token=jwt',
  '--auth-token-ttl=5',
  '--write-limits=name=a user=b keys=1',
])
  test(`a member reports a peer with ${flag}`, async (t) => {
    const { metrics } = await compare(t, {}, {}, withFlags(flag));
    assert.deepEqual(differing(metrics), [flag.slice(2, flag.indexOf('='))]);
  });

test('equivalent flags, a member without the autopilot and etcd are no differences', async (t) => {
  const [a, b] = ['name=a user=b bytes=1KiB', 'name=c prefix=d keys=1'];
  const first = withFlags('--autopilot', '--auto-compaction-retention=1', `--write-limits=${a},${b}`);
  const second = withFlags(
    '--quota-backend-bytes=2147483648',
    '--auto-compaction-retention=60m',
    `--write-limits=${b},${a}`,
  );
  const { metrics, responses } = await compare(t, { ...first, joinToken: 'x' }, second, { isEtcd: true });
  assert.deepEqual(differing(metrics), []);
  assert.equal(responses.length, 1, 'a member asks once for each connection');
});

for (const [setting, setupOf] of Object.entries<(secret: string) => Setup>({
  'join-token-file': (joinToken) => ({ flags: ['--autopilot'], joinToken }),
  'auth-token': (jwtKey) => ({ flags: ['--auth-token=jwt'], jwtKey }),
  'write-limits': (prefix) => withFlags(`--write-limits=name=a prefix=${prefix} keys=1`),
}))
  test(`members find another secret in --${setting}, and show nothing that depends on it`, async (t) => {
    assert.deepEqual(differing((await compare(t, setupOf('a'), setupOf('a'))).metrics), []);
    const one = await compare(t, setupOf('a'), setupOf('b'));
    const two = await compare(t, setupOf('c'), setupOf('d'));
    assert.deepEqual(differing(one.metrics), [setting]);
    assert.deepEqual([one.metrics.expose(), one.responses], [two.metrics.expose(), two.responses]);
  });

for (const [name, quotas, expected] of [
  ['one smaller voter of two', [1, 5], 5],
  ['one smaller voter of three', [1, 5, 5], 5],
  ['one larger voter of three', [5, 5, 9], 5],
  ['a voter without a quota', [1, -1], Number.POSITIVE_INFINITY],
] as const)
  test(`the quota of the voters is ${expected} with ${name}`, async (t) => {
    const { monitor, limitsAtStart } = await compare(
      t,
      ...quotas.map((one) => withFlags(`--quota-backend-bytes=${one}`)),
    );
    assert.deepEqual([limitsAtStart, monitor.voterLimits?.quotaBytes], [undefined, expected]);
  });

test('the limits of a single voter beside etcd are not those of the voters', async (t) => {
  const small = withFlags('--quota-backend-bytes=1', '--memory-limit=128MiB');
  const { monitor } = await compare(t, small, { isEtcd: true }, { isEtcd: true });
  assert.deepEqual(monitor.voterLimits, { quotaBytes: Number.POSITIVE_INFINITY, indexBytes: Number.POSITIVE_INFINITY });
});

test('a voter with a smaller quota neither compacts the history nor stops the writes', async (t) => {
  const { cluster, clock, leader, follower } = await startTimed(t, { size: 3, flags: ['--autopilot'] });
  await cluster.restart(follower, '--quota-backend-bytes=300000');
  await cluster.until(() => cluster.nodes.every(({ metrics }) => differing(metrics).length === 1));
  for (let i = 0; i < 20; i++) {
    await follower.put('key', 'x'.repeat(50_000));
    await clock.advanceAsync(300);
  }
  assert.ok(follower.member.store.backend.sizeInUse() > 2 * 300_000);
  assert.ok(leader.member.store.compactRevision <= 0);
  await cluster.restart(follower);
  await cluster.until(() => cluster.nodes.every(({ metrics }) => !metrics.expose().includes('quorate_setting_value')));
});

test('a new member whose quota cannot hold the data harms nothing, and votes only with a larger quota', async (t) => {
  const { cluster, clock, leader } = await startTimed(t, { flags: ['--autopilot'] });
  for (const key of ['a', 'a', 'b', 'c']) await leader.put(key, 'x'.repeat(50_000));
  const joiner = new TimedMember(cluster, 1);
  cluster.nodes.push(joiner);
  await cluster.restart(joiner, `--join=${peerUrlOf(0)}`, '--quota-backend-bytes=100000');
  for (let i = 0; i < 3; i++) {
    await leader.put('d');
    await clock.advanceAsync(2_000);
  }
  assert.equal(leader.member.cluster.voters.length, 1);
  assert.ok(leader.member.store.compactRevision <= 0);
  await cluster.restart(joiner, `--join=${peerUrlOf(0)}`);
  await cluster.until(() => leader.member.cluster.voters.length === 2);
});

test('the status, the metrics and the report of the load show the release', async (t) => {
  const { leader } = await startTimed(t, { size: 2 });
  const { release, version } = await leader.call(instanceStatus, instanceStatus.request.encode({}));
  assert.deepEqual([release, version], [quorateVersion, etcdVersion]);
  assert.equal((await leader.call(services.Maintenance.methods.Status, {})).version, etcdVersion);
  assert.ok(leader.metrics.expose().includes(`quorate_build_info{version="${quorateVersion}"} 1`));
  const { members } = await leader.call(loadMethods.Report, {});
  assert.deepEqual(
    members.map((one) => one.state === 'reporting' && one.load.release),
    [quorateVersion, quorateVersion],
  );
});
