import assert from 'node:assert/strict';
import { createServer } from 'node:http2';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir, waitUntil } from '@quorate/harness';
import type { Command } from '../command-line/command.ts';
import { runProgram } from '../command-line/testing/run-program.ts';
import { listenOnLoopback, startInMemory } from '../testing/servers.ts';
import { runCtl, tree } from './main.ts';

/** These commands need no server, or run until they are stopped. */
const withoutTimeout = new Set([
  'completion',
  'help',
  'options',
  'version',
  'snapshot restore',
  'snapshot status',
  'watch',
]);

/** The arguments of the commands that need some. */
const argumentsOf = (endpoint: string, folder = scratchDir('timeout')): Readonly<Record<string, string>> => ({
  get: 'a',
  put: 'a b',
  del: 'a',
  compaction: '1',
  'lease grant': '5',
  'lease revoke': '1',
  'lease timetolive': '1',
  'lease keep-alive': '1',
  'member add': 'a --peer-urls=http://127.0.0.1:1',
  'member remove': '1',
  'member update': '1 --peer-urls=http://127.0.0.1:1',
  'member promote': '1',
  'snapshot save': join(folder, 'a.db'),
  'snapshot rotate': join(folder, 'a-'),
  'move-leader': '1',
  'downgrade validate': '3.6',
  'downgrade enable': '3.6',
  lock: 'a',
  elect: 'a b',
  'user add': 'a:b',
  'user delete': 'a',
  'user get': 'a',
  'user passwd': 'a --interactive=false',
  'user grant-role': 'a b',
  'user revoke-role': 'a b',
  'role add': 'a',
  'role delete': 'a',
  'role get': 'a',
  'role grant-permission': 'a read b',
  'role revoke-permission': 'a b',
  'make-mirror': `${endpoint} --prefix=a --dest-prefix=b`,
  history: 'a',
  copy: 'a b',
  diff: 'a b',
});
const inputs: Readonly<Record<string, string>> = { txn: '\nput a b\n\n\n', 'user passwd': 'b\n', import: '{"a":"b"}' };

const pathsOf = ({ commands = [] }: Command): string[] =>
  commands.flatMap((one) => [...(one.run ? [one.name] : []), ...pathsOf(one).map((path) => `${one.name} ${path}`)]);

const ctl = (line: string, input = '') =>
  runProgram((program) => runCtl('quorate ctl', line.trim().split(/ +/), program), { input });

for (const path of pathsOf(tree.root).filter((one) => !withoutTimeout.has(one))) {
  // The limit is below every default, so that a command cannot pass with another timeout.
  test(`${path} fails after --command-timeout if the server does not respond`, { timeout: 4_500 }, async (t) => {
    const server = createServer().on('stream', (stream) => stream.on('error', () => {}));
    let isReached = false;
    server.once('connection', () => {
      isReached = true;
    });
    const endpoint = `127.0.0.1:${await listenOnLoopback(t, server)}`;
    const flags = `--endpoints=${endpoint} --command-timeout=100ms --dial-timeout=100ms`;
    const { code, stderr } = await ctl(`${flags} ${path} ${argumentsOf(endpoint)[path] ?? ''}`, inputs[path]);
    assert.notEqual(code, 0);
    // A new command that needs arguments fails without them, and must get them in the table.
    const hasTried = () => isReached || stderr.includes('deadline exceeded');
    await waitUntil(`a connection of the command, which has printed: ${stderr}`, 1_000, hasTried);
  });
}

test('lock waits for the holder longer than --command-timeout', async (t) => {
  const member = await startInMemory(t);
  const client = member.client();
  const held = await client.lock('a');
  const outcome = ctl(`--endpoints=${member.clientUrls} --command-timeout=1s lock a true`);
  await waitUntil('the waiter', 30_000, async () => (await client.count({ prefix: 'a/' })) === 2);
  const id = await client.leases.grantOnce(2);
  await waitUntil('the expiry', 30_000, async () => (await client.leases.timeToLive(id)).grantedSeconds <= 0);
  await held.release();
  assert.equal((await outcome).code, 0);
});
