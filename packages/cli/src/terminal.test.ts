import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { type LogFields, type Logger, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { makeConfig, parseArguments } from 'quorate/config';
import type { Program } from './command-line/command.ts';
import { runProgram } from './command-line/testing/run-program.ts';
import { failureText } from './describe-error.ts';
import { listenerInode } from './port-owner.ts';
import { isSessionLeader } from './shell-session.ts';
import { readyText, StartLog, warnOfOtherMembers } from './terminal.ts';
import { listenOnLoopback } from './testing/servers.ts';

test('the inode of a listener is found by its port, and not that of a connection', () => {
  const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:094B 0100007F:D2F0 01 00000000:00000000 00:00000000 00000000     0        0 11 1 0 20 4 30 10 -1
   1: 0100007F:094B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 22 1 0 100 0 0 10 0`;
  assert.equal(listenerInode(table, 2379), '22');
  assert.equal(listenerInode(table, 2380), undefined);
});

test('a port in use is reported with the process that uses it', async (t) => {
  const port = await listenOnLoopback(t, createServer());
  const second = createServer().listen(port, '127.0.0.1');
  const [error] = await once(second, 'error');
  const owner = existsSync('/proc/net/tcp') ? `.+ \\(process ${process.pid}\\)` : 'another process';
  const wrapped = new Error('cannot listen', { cause: error });
  assert.match(failureText(wrapped), new RegExp(`^port ${port} of 127\\.0\\.0\\.1 is in use by ${owner}$`));
});

test('the leader of a session is recognized whatever its name is', () => {
  assert.equal(isSessionLeader('12 (a) b (c)) S 1 12 12 0 -1'), true);
  assert.equal(isSessionLeader('13 (node) S 12 13 12 34816 13'), false);
});

/** Returns a log, its warnings, and a function that ends the start. */
function startLog(isBrief = true) {
  const clock = new ManualClock();
  const warnings: string[] = [];
  const warn = (message: string, _fields?: LogFields) => void warnings.push(message);
  const log = new StartLog(
    { ...silentLogger, warn, fatal: () => undefined, flush: () => Promise.resolve() },
    isBrief,
    clock,
  );
  const ready = () => log.ready({ stderr: new PassThrough() }, [], makeConfig(parseArguments([])));
  return { clock, log, warnings, ready };
}

/** Returns the first of three members, which is connected to the members with these ids. */
function firstOfThree(connected: ReadonlySet<bigint>, notWorking: ReadonlySet<bigint> = new Set()) {
  const members = [1n, 2n, 3n].map((id) => ({ id, name: `m${id}`, peerUrls: [`http://h${id}:1`], isLearner: false }));
  return {
    cluster: { members },
    isConnectedTo: (id: bigint) => id === 1n || connected.has(id),
    isWorking: (id: bigint) => !notWorking.has(id),
  };
}

test('while a member starts, each warning is logged once and none about defaults; later warnings are all logged', () => {
  const { log, warnings, ready } = startLog();
  for (const message of ["'data-dir' was empty; using default", 'odd', 'odd']) log.warn(message);
  ready();
  for (const message of ['odd', 'odd']) log.warn(message);
  assert.deepEqual(warnings, ['odd', 'odd', 'odd']);
});

test('a member with the default settings shows none of the warnings about its configuration', () => {
  const { log, warnings } = startLog();
  const settings = parseArguments([]);
  makeConfig(settings);
  for (const { message } of settings.warnings) log.warn(message);
  assert.deepEqual([settings.warnings.length > 0, warnings], [true, []]);
});

test('a warning of the start is logged again for another setting or another reason', () => {
  const { log, warnings } = startLog();
  for (const key of ['a', 'b', 'a']) log.warn('unknown key', { key });
  for (const reason of ['a', 'a', 'b', 'b']) log.warn('waits', { reason });
  assert.deepEqual(warnings, ['unknown key', 'unknown key', 'waits', 'waits']);
});

test('the reason of a warning names the members of the initial cluster', (t) => {
  const warn = t.mock.fn<Logger['warn']>();
  const log = new StartLog({ ...silentLogger, warn, fatal: () => undefined, flush: () => Promise.resolve() }, true);
  log.configured({ initialCluster: new Map([['m2', ['http://h2:1']]]) });
  log.warn('waits', { reason: 'http://h2:1 has no data; http://h2:12 is starting' });
  assert.deepEqual(warn.mock.calls[0]?.arguments, [
    'waits',
    { reason: 'm2 (http://h2:1) has no data; http://h2:12 is starting' },
  ]);
});

test('a member that stops does not report its own closed connections as a lost quorum', () => {
  const { clock, log, warnings, ready } = startLog();
  log.opened(firstOfThree(new Set()));
  ready();
  log.stopping();
  clock.advance(3_000);
  assert.deepEqual(warnings, []);
});

test('a member names the members that are not connected, once for each change', () => {
  const { clock, log, warnings, ready } = startLog();
  const connected = new Set<bigint>();
  const linesAfter = (change: () => unknown): string[] => {
    change();
    clock.advance(3_000);
    return warnings.splice(0);
  };
  const probe = (error: string) => log.warn('prober detected unhealthy status', { 'remote-peer-id': 3n, error });
  const waiting = 'Waiting for m2 (http://h2:1) and m3 (http://h3:1). The cluster needs 2 of its 3 voting members.';
  assert.deepEqual(
    linesAfter(() => log.opened(firstOfThree(connected))),
    [waiting],
  );
  assert.deepEqual(
    linesAfter(() => probe('connect ECONNREFUSED')),
    [],
  );
  assert.deepEqual(
    linesAfter(() => log.warn('failed to publish local member to cluster through raft')),
    [],
  );
  assert.deepEqual(
    linesAfter(() => probe('getaddrinfo ENOTFOUND h3')),
    [`${waiting} m3: getaddrinfo ENOTFOUND h3.`],
  );
  probe('connect ECONNREFUSED');
  assert.deepEqual(
    linesAfter(() => connected.add(2n)),
    [],
  );
  assert.deepEqual(linesAfter(ready), [
    'No connection to m3 (http://h3:1). Connected voting members: 2 of 3. The next failure stops the cluster.',
  ]);
  assert.deepEqual(
    linesAfter(() => connected.add(3n)),
    ['All members are connected. Connected voting members: 3 of 3. The cluster tolerates 1 failure.'],
  );
  const drift = () => log.warn('prober found high clock drift', { 'remote-peer-id': 2n, 'clock-drift': '60.000s' });
  assert.deepEqual(
    [linesAfter(drift), linesAfter(drift)],
    [['The clock of m2 (http://h2:1) differs from this clock by 60.000s. Synchronize the clocks.'], []],
  );
  assert.deepEqual(
    linesAfter(() => connected.clear()),
    ['No connection to m2 (http://h2:1) and m3 (http://h3:1). Connected voting members: 1 of 3. That is no quorum.'],
  );
});

test('a member does not count on a connected member that does not work', () => {
  const { clock, log, warnings, ready } = startLog();
  const notWorking = new Set([3n]);
  log.opened(firstOfThree(new Set([2n, 3n]), notWorking));
  ready();
  clock.advance(3_000);
  notWorking.clear();
  clock.advance(3_000);
  assert.deepEqual(warnings, [
    'Connected voting members: 3 of 3, of which 1 does not work. The next failure stops the cluster.',
    'All members are connected. Connected voting members: 3 of 3. The cluster tolerates 1 failure.',
  ]);
});

test('with --log-level, a member logs the warnings about connections', () => {
  const { log, warnings } = startLog(false);
  log.opened(firstOfThree(new Set()));
  log.warn('prober detected unhealthy status');
  assert.deepEqual(warnings, ['prober detected unhealthy status']);
});

test('a person is warned if the data directory has other members than --initial-cluster', async () => {
  const warningFor = async (cluster: string): Promise<string> => {
    const config = makeConfig(parseArguments(['--name=m1', `--initial-cluster=${cluster}`]));
    const warn = async (program: Program) => {
      warnOfOtherMembers(program, config, firstOfThree(new Set()));
      return 0;
    };
    return (await runProgram(warn, { isTerminal: true })).stderr;
  };
  assert.equal(await warningFor('m3=http://h3:1,m1=http://h1:1,m2=http://h2:1'), '');
  assert.match(
    await warningFor('m1=http://h1:1'),
    /^Warning: --initial-cluster has no effect, because m1\.etcd .* m3 \(/,
  );
});

test('the last line of a start tells where the member is, how to try it and how to stop it', () => {
  assert.equal(
    readyText(['http://localhost:2379'], 'default.etcd'),
    'Quorate is ready on http://localhost:2379, with its data in default.etcd. Try it in a browser, or with curl http://localhost:2379/health. Stop: Ctrl-C.\n',
  );
  assert.equal(
    readyText(['https://a:1', 'https://b:1'], 'x\x1b'),
    'Quorate is ready on https://a:1, https://b:1, with its data in x\\x1b. Stop: Ctrl-C.\n',
  );
});
