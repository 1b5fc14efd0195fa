import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { freePort, freePorts, waitUntil } from '@quorate/harness';
import { type ProgramOptions, runProgram } from '../command-line/testing/run-program.ts';
import { listenOnLoopback, startInMemory } from '../testing/servers.ts';
import { runCtl } from './main.ts';

function ctl(endpoints: string, line: string, options: ProgramOptions = { isTerminal: true }) {
  const args = [`--endpoints=${endpoints}`, '--command-timeout=100ms', '--dial-timeout=30s', ...line.split(' ')];
  return runProgram((program) => runCtl('quorate ctl', args, program), options);
}

test('a person is told which members are missing for a quorum, and a script gets the message of etcd', async (t) => {
  const peerUrls = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  const cluster = peerUrls.map((url, i) => `m${i + 1}=${url}`).join(',');
  const members = await Promise.all(
    peerUrls.map((url, i) =>
      startInMemory(t, {
        peerUrls: [url],
        flags: { name: `m${i + 1}`, 'initial-cluster': cluster, 'heartbeat-interval': 10, 'election-timeout': 100 },
      }),
    ),
  );
  const endpoints = members.map(({ clientUrls }) => clientUrls[0] as string);
  const [first = ''] = endpoints;
  await Promise.all(members.slice(1).map((member) => member.stop({ graceful: false })));
  const reason =
    /\nThe cluster has no quorum: it needs 2 of its 3 voting members, but m2 and m3 cannot be reached\. Start/;
  // A write has an unknown outcome only if there was time to connect and to send it.
  const writes = ['put a b', 'lease grant 5'].map((line) => `${line} --command-timeout=1s`);
  const outcomes = await Promise.all([
    ...[...writes, 'get a', 'member list', 'endpoint health'].map((line) => ctl(first, line)),
    ctl(endpoints.join(), 'get a'),
  ]);
  for (const { code, stderr } of outcomes) {
    assert.equal(code, 1);
    assert.match(stderr, reason);
  }
  assert.deepEqual(
    outcomes.map(({ stderr }) => stderr.includes('\nThe write may still be applied.')),
    [true, true, false, false, false, false],
  );
  assert.match((await ctl(first, 'get a', {})).stderr, /\}\nError: context deadline exceeded\n$/);
});

test('an endpoint that accepts connections and does not respond is named', async (t) => {
  const endpoint = `127.0.0.1:${await listenOnLoopback(t, createServer())}`;
  const { stderr } = await ctl(endpoint, 'get a --dial-timeout=200ms');
  assert.ok(stderr.includes(`\nNo response came from ${endpoint}. A starting member waits for a quorum`), stderr);
});

test('a peer port as endpoint is named as the cause, and no write may be applied', async (t) => {
  const url = `http://127.0.0.1:${await freePort()}`;
  await startInMemory(t, { peerUrls: [url] });
  const { stderr } = await ctl(url, 'put a b --dial-timeout=1s');
  assert.match(stderr, /\nThis port does not serve clients\. .* peer port \(2380\)\.\n$/);
});

test('a command without a timeout says why it waits, and continues when the member starts', async (t) => {
  const url = `http://127.0.0.1:${await freePort()}`;
  let shown = '';
  const onOutput = (text: string): void => {
    shown += text;
  };
  const args = [`--endpoints=${url}`, 'user', 'list'];
  const outcome = runProgram((program) => runCtl('quorate ctl', args, program), { isTerminal: true, onOutput });
  await waitUntil('the warning', 30_000, () => shown !== '').finally(() => startInMemory(t, { clientUrls: [url] }));
  const { code, stderr } = await outcome;
  assert.equal(code, 0);
  assert.ok(stderr.startsWith(`Warning: the command still waits. Nothing listens at ${url}. `), stderr);
});
