import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatDuration, parseDurationMs } from '@quorate/text-formats';
import { type MemberConfig, makeConfig } from './config.ts';
import { settingsFromFile } from './config-file.ts';
import { addEnvironment } from './environment.ts';
import { readLogConfig } from './log-config.ts';
import { parseArguments } from './parse.ts';
import { shownArguments } from './secrets.ts';
import { usageErrorOf } from './testing/usage-error.ts';

const config = (...args: string[]): MemberConfig => makeConfig(parseArguments(args));
const refusal = (...args: string[]): string => usageErrorOf(() => config(...args)).message;

test('defaults are those of etcd 3.7', () => {
  const made = config();
  assert.equal(made.name, 'default');
  assert.equal(made.dataDir, 'default.etcd');
  assert.equal(made.snapshotCount, 10_000);
  assert.equal(made.requestBytesMax, 1_572_864);
  assert.equal(made.concurrentStreamsMax, 4_294_967_295);
  assert.equal(made.keepaliveIntervalMs, 7_200_000);
  assert.equal(made.listenClientUrls[0]?.href, 'http://localhost:2379');
  assert.deepEqual([...made.initialCluster], [['default', ['http://localhost:2380']]]);
});

test('a flag has one dash or two, its value follows after = or as the next word, and a boolean value needs =', () => {
  const made = config(
    ...'-name a --pre-vote=false --data-dir=/x -heartbeat-interval=50 --election-timeout 500'.split(' '),
  );
  assert.equal(made.name, 'a');
  assert.equal(made.preVote, false);
  assert.equal(made.dataDir, '/x');
  assert.equal(made.heartbeatMs, 50);
  assert.equal(made.electionMs, 500);
});

test('invalid flags are rejected with the message and exit code of etcd', () => {
  for (const [argument, text, exitCode] of [
    ['--nonsense', 'flag provided but not defined: -nonsense', 2],
    ['--ca-file=x', 'flag provided but not defined: -ca-file', 2],
    ['--snapshot-count=x', 'invalid value "x" for flag -snapshot-count: parse error', 2],
    ['word', '"word" is not a valid flag', 1],
  ] as const) {
    const { message, data } = usageErrorOf(() => config(argument));
    assert.deepEqual([message, data?.exitCode], [text, exitCode], argument);
  }
  assert.match(refusal('--election-timeout=400'), /should be at least as 5 times as/);
  assert.match(refusal('--listen-client-urls=http://127.0.0.1:1'), /--advertise-client-urls is required/);
  assert.match(refusal('--feature-gates=Nope=true'), /unrecognized feature gate: Nope/);
  assert.match(refusal('--listen-peer-urls=http://example.org:1'), /expected IP in URL for binding/);
});

test('an advertised URL without a host is rejected, and so is an unknown state of the initial cluster', () => {
  assert.equal(
    refusal('--initial-advertise-peer-urls=http://:2380'),
    '--initial-advertise-peer-urls "http://:2380" must be "host:port" (unexpected empty host (http://:2380))',
  );
  assert.equal(
    refusal('--advertise-client-urls=http://:2379,http://h:1'),
    '--advertise-client-urls "http://:2379,http://h:1" must be in the format "host:port", "unix:/path/to/socket" or ' +
      '"unixs:/path/to/socket" (unexpected empty host (http://:2379))',
  );
  assert.equal(
    usageErrorOf(() => makeConfig(settingsFromFile({ 'initial-cluster-state': 'old' }))).message,
    'unexpected clusterState "old"',
  );
});

test('an environment variable takes effect unless its flag is set too', () => {
  const settings = parseArguments([]);
  addEnvironment(settings, { ETCD_NAME: 'e', ETCD_NONSENSE: '1', ETCD_DATA_DIR: '', PATH: '/bin' });
  const made = makeConfig(settings);
  assert.equal(made.name, 'e');
  assert.equal(made.dataDir, 'e.etcd');
  assert.deepEqual(
    settings.notes.map((note) => note.message),
    [
      'recognized and used environment variable',
      'unrecognized environment variable',
      // An empty variable counts as unset, and is reported as unrecognized.
      'unrecognized environment variable',
    ],
  );
  assert.match(
    usageErrorOf(() => addEnvironment(parseArguments(['--name=f']), { ETCD_NAME: 'e' })).message,
    /shadowed by/,
  );
});

test('quotes and line ends around an environment variable are ignored unless a directory has them in its name', () => {
  const read = (environment: Record<string, string>, exists?: (path: string) => boolean) => {
    const settings = parseArguments([]);
    addEnvironment(settings, environment, exists);
    return { values: Object.fromEntries(settings.values), notes: settings.notes.map(({ message }) => message) };
  };
  const variables = { ETCD_NAME: '"a"', ETCD_DATA_DIR: "'/data'\r", ETCD_MAX_WALS: '"3"\n' };
  const ignored = 'environment: the quotes or the line end around a value are ignored';
  const trimmed = read(variables);
  assert.deepEqual(trimmed.values, { name: 'a', 'data-dir': '/data', 'max-wals': '3' });
  assert.equal(trimmed.notes.filter((message) => message === ignored).length, 3);
  const kept = read({ ETCD_NAME: '"a"' }, (path) => path === '"a".etcd');
  assert.deepEqual(kept.values, { name: '"a"' });
  assert.match(kept.notes[0] ?? '', /keeps its quotes/);
});

test('passwords do not appear in the log, whether the variable is a setting or not', () => {
  const settings = parseArguments([]);
  addEnvironment(settings, { ETCD_ROOT_PASSWORD: 'pw1', ETCD_DISCOVERY_PASSWORD: 'pw2', ETCD_HEARBEAT_INTERVAL: '5' });
  assert.equal(settings.values.get('discovery-password'), 'pw2');
  const notes = JSON.stringify(settings.notes);
  assert.doesNotMatch(notes, /pw[12]/);
  assert.match(notes, /ETCD_HEARBEAT_INTERVAL=5","hint":"did you mean ETCD_HEARTBEAT_INTERVAL\?"/);
  const shown = shownArguments(['--discovery-password=pw', '--discovery-password', 'pw', '--name=a', 'x']);
  assert.deepEqual(shown, ['--discovery-password=***', '--discovery-password', '***', '--name=a', 'x']);
});

test('an unknown flag is rejected with the nearest known flag', () => {
  for (const [flag, hint] of [
    ['listen-client-url', 'did you mean --listen-client-urls?'],
    ['experimental-set-member-localaddr', 'use --feature-gates=SetMemberLocalAddr=true instead'],
    ['experimental-max-wals', 'use --max-wals instead'],
    ['nonsense', undefined],
  ] as const) {
    assert.equal(usageErrorOf(() => parseArguments([`--${flag}`])).data?.fields?.hint, hint, flag);
  }
});

test('a configuration file may have nanoseconds, lists and nested keys', () => {
  const settings = settingsFromFile({
    name: 'n',
    'backend-batch-interval': 50_000_000,
    'log-outputs': ['stderr', '/var/log/etcd.log'],
    'client-transport-security': { 'cert-file': 'c', 'key-file': 'k' },
    unknown: 1,
  });
  const made = makeConfig(settings);
  assert.equal(made.backendBatchIntervalMs, 50);
  assert.equal(made.clientTls.certFile, 'c');
  assert.deepEqual(readLogConfig(settings).outputs, ['stderr', '/var/log/etcd.log']);
  assert.match(usageErrorOf(() => settingsFromFile({ name: { a: 1 } })).message, /error unmarshaling JSON/);
});

test('a URL that is listed twice counts once, but each URL with port 0 gets a port of its own', () => {
  const urls = 'http://127.0.0.1:1,http://127.0.0.1:1,http://127.0.0.1:0,http://127.0.0.1:0';
  const made = config(`--listen-client-urls=${urls}`, `--advertise-client-urls=${urls}`);
  assert.deepEqual(
    made.listenClientUrls.map(({ port }) => port),
    [0, 0, 1],
  );
  const peers = config('--name=a', '--initial-advertise-peer-urls=http://127.0.0.1:1,http://127.0.0.1:1');
  assert.deepEqual([...peers.initialCluster], [['a', ['http://127.0.0.1:1']]]);
});

test('log levels have the names that zap accepts', () => {
  const level = (text: string) => readLogConfig(parseArguments([`--log-level=${text}`])).level;
  assert.deepEqual(['warning', 'WARNING', 'Warn', 'error', ''].map(level), ['warn', 'warn', 'warn', 'error', 'info']);
  assert.equal(usageErrorOf(() => level('trace')).message, 'panic: unrecognized level: "trace"');
});

test('--cors lists no origin by default, and reads origins from the flag, the variable and the file', () => {
  assert.deepEqual(
    [config(), config('--cors='), config('--cors=*')].map(({ corsOrigins }) => corsOrigins),
    [[], [], ['*']],
  );
  const cors = 'https://A.example:443, http://b.example/,http://c:1';
  const fromVariable = parseArguments([]);
  addEnvironment(fromVariable, { ETCD_CORS: cors });
  for (const settings of [parseArguments([`--cors=${cors}`]), fromVariable, settingsFromFile({ cors })])
    assert.deepEqual(makeConfig(settings).corsOrigins, ['https://a.example', 'http://b.example', 'http://c:1']);
  for (const value of ['null', 'http://a:1/b']) assert.match(refusal(`--cors=${value}`), /for flag -cors: /, value);
});

test('the retention of automatic compaction is a duration, a number of hours or a number of revisions', () => {
  const policy = (...args: string[]) => config(...args).autoCompaction;
  assert.equal(policy(), undefined);
  assert.equal(policy('--auto-compaction-mode=revision', '--auto-compaction-retention=0s'), undefined);
  assert.equal(policy('--auto-compaction-retention='), undefined);
  assert.deepEqual(policy('--auto-compaction-retention=2'), { mode: 'periodic', retentionMs: 7_200_000 });
  assert.deepEqual(policy('--auto-compaction-retention=10m'), { mode: 'periodic', retentionMs: 600_000 });
  const revisions = (text: string) => policy('--auto-compaction-mode=revision', `--auto-compaction-retention=${text}`);
  assert.deepEqual(revisions('100'), { mode: 'revision', retention: 100 });
  const negative = config('--auto-compaction-retention=-1h');
  assert.equal(negative.autoCompaction, undefined);
  assert.equal(negative.autoCompactionProblem, 'the retention -1h is negative');
  assert.deepEqual(revisions('1us'), { mode: 'revision', retention: 1000 });
  for (const [text, problem] of [
    ['10x', 'unknown unit "x" in duration "10x"'],
    ['1hx', 'unknown unit "hx" in duration "1hx"'],
    ['-5', 'missing unit in duration "-5"'],
    ['1h5', 'missing unit in duration "1h5"'],
    ['m', 'invalid duration "m"'],
  ] as const) {
    const wrong = config('--auto-compaction-mode=revision', `--auto-compaction-retention=${text}`);
    assert.deepEqual([wrong.autoCompaction, wrong.autoCompactionProblem], [undefined, `time: ${problem}`], text);
  }
  assert.equal(refusal('--auto-compaction-mode=x'), 'unknown auto-compaction-mode "x"');
});

test('durations are read and printed as Go does', () => {
  for (const [text, ms] of [
    ['1m30s', 90_000],
    ['100ms', 100],
    ['2h0m0s', 7_200_000],
    ['1.5s', 1500],
    ['0s', 0],
  ] as const) {
    assert.equal(parseDurationMs(text), ms, text);
  }
  assert.equal(parseDurationMs('5'), undefined);
  assert.equal(formatDuration(7000), '7s');
  assert.equal(formatDuration(7_200_000), '2h0m0s');
  assert.equal(formatDuration(0.5), '500µs');
});

test('--leader-priority is a whole number that is 1 by default', () => {
  const priorityOf = (...args: string[]) => config(...args).leaderPriority;
  assert.deepEqual([priorityOf(), priorityOf('--leader-priority=0'), priorityOf('--leader-priority=5')], [1, 0, 5]);
  for (const value of ['-1', '1.5', 'high'])
    assert.match(usageErrorOf(() => priorityOf(`--leader-priority=${value}`)).message, /leader-priority/);
});
