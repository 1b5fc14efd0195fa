import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fixedPeerUrls } from './any-port.ts';
import { type MemberConfig, makeConfig, parseInitialCluster } from './config.ts';
import { settingsFromFile } from './config-file.ts';
import { parseArguments } from './parse.ts';
import { requestTimeoutMs } from './request-timeout.ts';
import { usageErrorOf } from './testing/usage-error.ts';

const settingsOf = (line: string) => parseArguments(line.split(' ').filter((word) => word !== ''));
const config = (line = '') => makeConfig(settingsOf(line));

test('each rule of the configuration accepts its last valid value, and rejects the next one', () => {
  const discovery = '--discovery-token=t --discovery-endpoints=h:1';
  const tracing = '--enable-distributed-tracing --distributed-tracing-sampling-rate';
  for (const [accepted, rejected, message] of [
    ['--heartbeat-interval=1', '--heartbeat-interval=0', /^--heartbeat-interval must be >0/],
    ['--heartbeat-interval=1 --election-timeout=5', '--election-timeout=0', /^--election-timeout must be >0/],
    ['--election-timeout=500', '--election-timeout=499', /at least as 5 times/],
    ['--election-timeout=50000', '--election-timeout=50001', /is too long/],
    ['--compact-hash-check-time=1ms', '--compact-hash-check-time=0s', /must be >0 \(set to 0s\)/],
    ['--memory-limit=128MiB', '--memory-limit=134217727', /at least 128MiB/],
    ['--memory-limit=0', '--memory-limit=much', /at least 128MiB/],
    [`${tracing}=1000000`, `${tracing}=1000001`, /must be less than 1000000/],
    [`${tracing}=0`, `${tracing}=-1`, /must be positive/],
    ['--autopilot --join=http://h:1', '--join=http://h:1', /^--join needs --autopilot$/],
    ['--remove-dead-voters-after=0', '--remove-dead-voters-after=1h', /^--remove-dead-voters-after needs --autopilot$/],
    ['--autopilot --remove-dead-voters-after=1d', '--autopilot --remove-dead-voters-after=4sec', /5 election timeouts/],
    ['--autopilot --remove-dead-voters-after=5s', '--autopilot --remove-dead-voters-after=4s', /5 election timeouts/],
    [
      '--autopilot --remove-dead-voters-after=1h',
      '--autopilot --remove-dead-voters-after=-1h',
      /must be 0, or at least/,
    ],
    ['--autopilot --join-token-file=f', '--join-token-file=f', /^--join-token-file needs --autopilot$/],
    ['--feature-gates=AllAlpha=true', '--feature-gates=LeaseCheckpointPersist=true', /requires enabling/],
    [discovery, `${discovery} --discovery-srv=example`, /^multiple discovery/],
    ['--discovery-srv=example', '--discovery-srv=example --initial-cluster=a=http://h:1', /^multiple discovery/],
    [discovery, '--discovery-endpoints=h:1', /^both --discovery-token/],
    [`${discovery},h:2`, `${discovery},`, /empty endpoints/],
    ['--listen-metrics-urls=http://localhost:1', '--listen-metrics-urls=http://h:1', /expected IP/],
    ['--listen-client-http-urls=http://[::1]:1', '--listen-client-http-urls=http://h:1', /expected IP/],
    ['--tls-max-version=TLS1.2', '--tls-max-version=TLS1.2 --tls-min-version=TLS1.3', /min version/],
    ['--initial-cluster-state=existing', '--initial-cluster-state=old', /invalid value "old"/],
    ['--v2-deprecation=gone,not-yet', '--v2-deprecation=gone,soon', /invalid value "soon"$/],
    ['--cors=*,,http://h:1', '--cors=h', /for flag -cors/],
  ] as const) {
    assert.doesNotThrow(() => config(accepted), accepted);
    assert.match(usageErrorOf(() => config(rejected)).message, message, rejected);
  }
});

test('a member warns of its default name, a shared port, and checkpoints of leases that it does not store', () => {
  const warnings = (line: string) => {
    const settings = settingsOf(line);
    makeConfig(settings);
    return settings.warnings.map(({ message }) => /default name|single port|without persistence/.exec(message)?.[0]);
  };
  const quiet = '--name=a --listen-client-http-urls=http://127.0.0.1:1';
  assert.deepEqual(warnings(''), ['single port', 'default name']);
  assert.deepEqual(warnings(`${quiet} --feature-gates=LeaseCheckpoint=true`), ['without persistence']);
  assert.deepEqual([warnings(quiet), warnings(`${quiet} --feature-gates=AllAlpha=true`)], [[], []]);
});

test('a member without flags is safe, serves HTTP, and has no optional part', () => {
  const made = config();
  const on = Object.entries(made).flatMap(([name, value]) => (value === true ? name : []));
  const expected = 'countsLoad dashboard grpcGateway initialElectionTickAdvance preVote strictReconfigCheck';
  assert.equal(on.sort().join(' '), expected);
  const { autopilot, writeLimits, memoryLimitBytes, tracing, initialAuth, clientTls, peerTls } = made;
  assert.deepEqual([autopilot, writeLimits, memoryLimitBytes, tracing, initialAuth], Array(5).fill(undefined));
  assert.deepEqual([clientTls.skipClientSanVerification, peerTls.skipClientSanVerification], [true, false]);
  assert.deepEqual([made.watchProgressIntervalMs, requestTimeoutMs(made)], [600_000, 7_000]);
});

test('a flag sets the fields that depend on it', () => {
  const cases: [string, Partial<MemberConfig>][] = [
    ['--metrics=extensive', { extensiveMetrics: true, profiles: false }],
    ['--enable-pprof', { profiles: true, recentCalls: false }],
    ['--log-level=debug', { profiles: true, recentCalls: true }],
    ['--watch-progress-notify-interval=99ms', { watchProgressIntervalMs: 100 }],
    ['--memory-limit=1GiB', { memoryLimitBytes: 2 ** 30 }],
    ['--memory-limit=0', { memoryLimitBytes: undefined }],
    ['--initial-auth', { initialAuth: { passwordFile: '' } }],
    ['--initial-root-password-file=f', { initialAuth: { passwordFile: 'f' } }],
    ['--name=', { initialCluster: new Map([['default', ['http://localhost:2380']]]) }],
  ];
  for (const [line, expected] of cases) {
    const made = config(line);
    assert.deepEqual(made, { ...made, ...expected }, line);
  }
  assert.equal(config('--tls-min-version=').peerTls.minVersion, 'TLS1.2');
});

test('a group of feature gates sets those of its stage that are not set by name', () => {
  const states = (text: string) => {
    const { featureGates } = makeConfig(parseArguments([`--feature-gates=${text}`]));
    return ['CompactHashCheck', 'PriorityRequest', 'FastLeaseKeepAlive'].map((name) => featureGates.get(name));
  };
  assert.deepEqual(states(''), [false, false, true]);
  assert.deepEqual(states(' PriorityRequest = false ,,AllAlpha=true'), [true, false, true]);
  assert.deepEqual(states('AllBeta=false'), [false, false, false]);
  assert.match(usageErrorOf(() => states('=true')).message, /unrecognized feature gate: $/);
});

test('the autopilot forms a cluster unless the flags only name a cluster to join', () => {
  const autopilot = (line: string) => config(`--autopilot ${line}`).autopilot ?? assert.fail();
  const join = '--join=http://h:1';
  const lines = ['', `${join} --initial-cluster=a=http://h:2`, `${join} --discovery-srv=example`];
  for (const line of lines) assert.equal(autopilot(line).onlyJoins, false, line);
  for (const line of [join, '--initial-cluster-state=existing']) assert.equal(autopilot(line).onlyJoins, true, line);
  assert.deepEqual([autopilot('').compacts, autopilot('--auto-compaction-retention=0').compacts], [true, false]);
  assert.equal(config(`--autopilot ${join}`).initialCluster.size, 0);
});

test('a member may have several URLs in the initial cluster, and empty parts do not count', () => {
  const members = parseInitialCluster('a=http://h:2, b=http://h:3 ,,a=http://h:1,');
  assert.deepEqual(Object.fromEntries(members), { a: ['http://h:1', 'http://h:2'], b: ['http://h:3'] });
});

test('the address of the machine replaces only a single default URL of a member that listens on all addresses', () => {
  const advertised = (listen: string, advertise: string, extra: object = { defaultHost: '10.0.0.9' }) => {
    const settings = settingsOf(`--listen-peer-urls=http://${listen}:5 --initial-advertise-peer-urls=${advertise}`);
    return fixedPeerUrls(makeConfig(settings, extra)).join();
  };
  const standard = 'http://localhost:2380';
  assert.equal(advertised('0.0.0.0', standard), 'http://10.0.0.9:5');
  assert.equal(advertised('0.0.0.0', standard, {}), standard);
  assert.equal(advertised('127.0.0.1', standard), standard);
  for (const urls of ['http://h:1', `${standard},http://z:1`]) assert.equal(advertised('0.0.0.0', urls), urls);
  assert.equal(advertised('0.0.0.0', 'http://h:1,http://h:0'), '');
});

test('an empty value in a file keeps the default of a list and of the cluster state, but not of a text', () => {
  const file = { 'initial-cluster-state': '', cors: '', 'host-whitelist': '', 'initial-cluster-token': '' };
  const { initialClusterState, corsOrigins, hostWhitelist, initialClusterToken } = makeConfig(settingsFromFile(file));
  assert.deepEqual([initialClusterState, corsOrigins, hostWhitelist, initialClusterToken], ['new', [], ['*'], '']);
});
