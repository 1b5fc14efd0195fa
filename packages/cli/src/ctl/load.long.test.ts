import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LoadResponse, othersName } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { startTestCluster } from '@quorate/testing';
import { createGrpcServer } from '@quorate/transport';
import { feedingServer } from '@quorate/transport/node';
import { type ProgramOptions, runProgram } from '../command-line/testing/run-program.ts';
import { listenOnLoopback, startInMemory } from '../testing/servers.ts';
import { runCtl } from './main.ts';
import { loadLines } from './output/load.ts';

function ctl(endpoint: string | undefined, line: string, options?: ProgramOptions) {
  return runProgram((program) => runCtl('etcdctl', [`--endpoints=${endpoint}`, ...line.split(' ')], program), options);
}

test('top shows the load of all members from any member, also without a quorum', async (t) => {
  const cluster = await startTestCluster({ members: 3, flags: { 'heartbeat-interval': 50, 'election-timeout': 500 } });
  t.after(() => cluster.stop());
  const [first, second, third] = cluster.endpoints;
  assert.equal((await ctl(second, `put /registry/events/a ${'x'.repeat(20_000)}`)).stdout, 'OK\n');
  for (let i = 0; i < 5; i++)
    assert.equal((await ctl(third, 'get /registry/\x1b[2Jpods/a --consistency=s')).stderr, '');
  // On a busy machine a member can miss the time for its report, or the cluster can lose its leader.
  const top = async (flags: string): Promise<string> => {
    const { stdout } = await ctl(first, `top ${flags}`);
    return /unreachable|no leader/.test(stdout) ? top(flags) : stdout;
  };
  const json = async (flags: string) => JSON.parse(await top(`-w json ${flags}`)) as LoadResponse;
  const report = await json('--seconds=60 --sort-by=written');
  assert.deepEqual(
    report.prefixes.map(({ name }) => name),
    ['/registry/', '/registry/events/', '/registry/\x1b[2Jpods/'],
  );
  assert.equal((await json('--seconds=60 --sort-by=requests')).prefixes[1]?.name, '/registry/\x1b[2Jpods/');

  const stdout = await top('--seconds=60 --sort-by=written');
  assert.deepEqual(stdout.match(/ (leader|follower) /g)?.sort(), [' follower ', ' follower ', ' leader ']);
  assert.match(stdout, /B {2}\/registry\/\n.*B {4}\/registry\/events\/\n.*B {4}\/registry\/\\x1b\[2Jpods\/\n/);
  assert.match(stdout, /20 kB {2}127\.0\.0\.1 +Put \/registry\/events\/\n/);
  const small = loadLines(report, { height: 18 });
  assert.equal(small.length, 18);
  const prefixes = [...'abcdefghijk', othersName].map((name) => ({ ...report.total, name, parent: '' }));
  assert.ok(loadLines({ ...report, prefixes }, { height: 18 }).some((line) => line.endsWith(othersName)));
  assert.equal(small.filter((line) => /CLIENT$|PREFIX$|METHOD$|^SLOWEST/.test(line)).length, 4);

  await Promise.all(cluster.members.slice(1).map((member) => member.kill()));
  let text = '';
  while (!text.includes('No member knows a leader')) text = (await ctl(first, 'top')).stdout;
  assert.equal(text.match(/ unreachable\n/g)?.length, 2);
  assert.equal(text.match(/ does not respond at http:\/\/127\.0\.0\.1:\d+: /g)?.length, 2);
  assert.match((await ctl(first, 'du')).stdout, /\/registry\/events\//);
});

test('top redraws a terminal, and marks the figures as old while the member is down', async (t) => {
  const member = await startInMemory(t);
  const options = { isTerminal: true, onOutput: () => void member.stop() };
  const { code, stdout } = await ctl(member.clientUrls[0], 'top --seconds=1 --count=2 --command-timeout=1s', options);
  const [, fresh = '', old = ''] = stdout.split('\x1b[H');
  assert.equal(code, 0);
  assert.match(fresh, /^.{4}MEMBER.*\n.* leader /);
  assert.match(fresh, / runs Quorate \d/);
  assert.match(old, /^.{4}These figures are old\..*\n.*MEMBER/);
});

test('top counts changes for a user without the role root, and du refuses that user', async (t) => {
  const [url] = (await startInMemory(t, { flags: { 'bcrypt-cost': 4 } })).clientUrls;
  const setup = ['user add root:a', 'user add bob:b', 'role add all', 'role grant-permission all readwrite  --prefix'];
  for (const line of [...setup, 'user grant-role bob all', 'user grant-role root root', 'auth enable'])
    assert.equal((await ctl(url, line)).code, 0, line);
  let isDone = false;
  const top = ctl(url, 'top --seconds=1 --user=bob:b -w json').finally(() => {
    isDone = true;
  });
  while (!isDone) await ctl(url, 'put a/b c --user=bob:b');
  assert.match((await top).stdout, /^\{"changes":\[\{"prefix":"a\/","perSecond":\d+\}\]\}\n$/);
  assert.match((await top).stderr, /^Only the role root/);
  assert.match((await ctl(url, 'du --user=bob:b')).stderr, /permission denied/);
  assert.match(
    (await ctl(url, 'top --seconds=60 --user=root:a')).stdout,
    /user bob \(127\.0\.0\.1:\d+, quorate-client/,
  );
});

test('du prints the largest prefixes first, with their keys and their history', async (t) => {
  const [url] = (await startInMemory(t)).clientUrls;
  const puts = { 'a/x/1': 1000, 'a/y/1': 2000, 'a/y/2': 2000, 'b/\x1b': 9000, c: 10 };
  for (const [key, length] of Object.entries(puts)) await ctl(url, `put ${key} ${'v'.repeat(length)}`);
  await ctl(url, 'del b/\x1b');
  const lines = [
    'KEYS    LIVE  HISTORY  OLD VERSIONS  PREFIX',
    '   4  5.2 kB   9.1 kB             2  (all keys)',
    '   0     0 B   9.1 kB             2    b/',
    '   0     0 B   9.1 kB             2      "b/\\x1b"',
    '   3  5.1 kB      0 B             0    a/',
    '   2  4.1 kB      0 B             0      a/y/',
    '   1  1.0 kB      0 B             0      a/x/',
    'Smaller prefixes and keys that are left out: 1. --limit shows more.',
  ];
  assert.equal((await ctl(url, 'du --limit=5')).stdout, `${lines.join('\n')}\n`);
  assert.deepEqual(JSON.parse((await ctl(url, 'du a/ --depth=1 --limit=1 -w json')).stdout), {
    revision: 7,
    total: { keys: 3, liveBytes: 5147, historyRecords: 0, historyBytes: 0 },
    entries: [{ prefix: 'a/y/', depth: 1, keys: 2, liveBytes: 4098, historyRecords: 0, historyBytes: 0 }],
    omitted: 1,
  });
  for (const line of [
    'du a b',
    'du --depth=0',
    'du --limit=1001',
    'du --separator=',
    'top --sort-by=age',
    'top -w table',
  ])
    assert.match((await ctl(url, line)).stderr, /^Error: /, line);
});

test('an import waits for a limit of the rate, and fails if the limit allows no write', async (t) => {
  const limits =
    'name=a prefix=a/ writes-per-second=400 mode=enforce, name=b prefix=b/ writes-per-second=0 mode=enforce';
  const [url] = (await startInMemory(t, { flags: { 'write-limits': limits } })).clientUrls;
  const keys = (prefix: string) =>
    Array.from({ length: 600 }, (_, i) => `{"key":"${prefix}${i}","value":""}\n`).join('');
  assert.equal((await ctl(url, 'import -', { input: keys('a/') })).code, 0);
  assert.match((await ctl(url, 'du a/')).stdout, /^ 600 /m);
  assert.match((await ctl(url, 'import -', { input: keys('b/') })).stderr, /exceeded: writes-per-second=0/);
});

test('against a server without the service, top watches the keys and du says what it needs, unless another endpoint has it', async (t) => {
  const grpc = createGrpcServer({ clock: new NodeClock(), logger: silentLogger }, {});
  t.after(() => grpc.close());
  grpc.registerUnary('/etcdserverpb.Maintenance/Status', (call) => call.replyChunks([]));
  grpc.registerStream('/etcdserverpb.Watch/Watch', (call) => call.fail(3, 'the watch has arrived'));
  const endpoint = `127.0.0.1:${await listenOnLoopback(t, feedingServer(grpc, {}))}`;
  assert.match((await ctl(endpoint, 'top')).stderr, /^Error: .*the watch has arrived/);
  assert.match((await ctl(endpoint, 'du')).stderr, /^Error: du needs a member that runs/);
  const [url] = (await startInMemory(t)).clientUrls;
  // The client chooses an endpoint at random.
  for (let i = 0; i < 6; i++) {
    assert.match((await ctl(`${endpoint},${url}`, 'top')).stdout, /^MEMBER /);
    assert.match((await ctl(`${endpoint},${url}`, 'du')).stdout, /^KEYS /);
  }
});
