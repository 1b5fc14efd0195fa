import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { bundleDir, programOnPath, skipWithout } from '@quorate/harness';
import { runProgram } from '../command-line/testing/run-program.ts';
import { listenOnLoopback } from '../testing/servers.ts';
import { utl } from '../utl/testing/run-utl.ts';
import { sampleSnapshot } from '../utl/testing/sample-store.ts';
import { runCtl } from './main.ts';

const ctl = (...args: string[]) => runProgram((program) => runCtl('etcdctl', args, program));

async function sample() {
  const { snapshot: file } = await sampleSnapshot();
  const content = readFileSync(file);
  const assertUnchanged = () => {
    assert.deepEqual(readdirSync(dirname(file)), ['a.db']);
    assert.deepEqual(readFileSync(file), content);
  };
  return { file, content, assertUnchanged };
}

type Handler = (stream: ServerHttp2Stream) => void;

/** Starts a server that sends only what the handlers send. Returns the flag with its address. */
async function serve(t: TestContext, onSnapshot: Handler, onProbe: Handler = () => {}): Promise<string> {
  const server = createServer().on('stream', (stream, headers) => {
    stream.on('error', () => {}).resume();
    (headers[':path']?.endsWith('/Snapshot') ? onSnapshot : onProbe)(stream as ServerHttp2Stream);
  });
  return `--endpoints=127.0.0.1:${await listenOnLoopback(t, server)}`;
}

/** Sends one message, which is empty without a blob. The stream ends unless bytes remain. */
function send(stream: ServerHttp2Stream, blob: Uint8Array = new Uint8Array(0), remainingBytes = 0): void {
  const { SnapshotResponse } = etcdserverpb;
  const frame = Buffer.concat([
    Buffer.alloc(5),
    SnapshotResponse.encode(SnapshotResponse.create({ blob, remainingBytes })),
  ]);
  frame.writeUInt32BE(frame.length - 5, 1);
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.write(frame);
  if (remainingBytes === 0) stream.end();
}

test('the offline commands of etcdctl 3.5 do what those of etcdutl do', async () => {
  const { file } = await sample();
  const status = ['snapshot', 'status', file, '-w', 'json'];
  assert.equal((await ctl('--cacert=unused.pem', ...status)).stdout, (await utl(...status)).stdout);
  assert.equal((await ctl('snapshot', 'status', `${file}.missing`)).code, 1);
  const dataDir = join(dirname(file), 'data');
  const restore = ['snapshot', 'restore', file, '--data-dir', dataDir, '--bump-revision=100', '--mark-compacted'];
  assert.equal((await ctl(...restore)).code, 0);
  assert.equal((await ctl(...restore)).code, 1);
  assert.equal((await ctl('defrag', '--data-dir', dataDir)).code, 0);
  assert.match((await ctl('snapshot', 'status', join(dataDir, 'member/snap/db'))).stdout, /^\w+, 105, /);
});

test('an unknown subcommand fails, and an abbreviation means what it means in etcdctl 3.7', async () => {
  for (const outcome of [await ctl('snapshot', 'safe', 'a.db'), await utl('snapshot', 'save', 'a.db')]) {
    assert.deepEqual([outcome.code, outcome.stdout], [1, '']);
    assert.match(outcome.stderr, /^Error: unknown command "sa.e" for ".* snapshot"/);
  }
  assert.equal((await ctl('snapshot')).code, 0);
  assert.match((await ctl('snapshot', 's')).stderr, /snapshot save expects one argument/);
});

test('a save ends when the member stops responding, and keeps the earlier backup', { timeout: 20_000 }, async (t) => {
  const { file, content, assertUnchanged } = await sample();
  const handlers: Handler[] = [() => {}, (stream) => send(stream, content.subarray(0, 4096), 1)];
  for (const handler of handlers) {
    const flags = [await serve(t, handler), '--keepalive-time=100ms', '--keepalive-timeout=100ms'];
    const { code, stderr } = await ctl('snapshot', 'save', file, ...flags);
    assert.equal(code, 5);
    assert.match(stderr, /Error: .*keepalive ping failed/);
    assertUnchanged();
  }
});

test('a save waits for a slow member that responds to probes', async (t) => {
  const { file, content, assertUnchanged } = await sample();
  let waiting: ServerHttp2Stream | undefined;
  let probes = 0;
  const endpoint = await serve(
    t,
    (stream) => {
      waiting = stream;
    },
    (probe) => {
      send(probe);
      if (waiting !== undefined && ++probes === 3) send(waiting, content);
    },
  );
  assert.equal((await ctl('snapshot', 'save', file, endpoint, '--keepalive-time=10ms')).code, 0);
  assertUnchanged();
});

test('a damaged snapshot does not replace the earlier backup, even if its checksum is right', async (t) => {
  const { file, content, assertUnchanged } = await sample();
  const damaged = Buffer.from(content.subarray(0, -32)).fill(0xff, 2 * 4096);
  for (const [name, checksum, reason] of [
    ['the checksum of the damaged content', createHash('sha256').update(damaged).digest(), /integrity check failed/],
    ['the checksum of the original', content.subarray(-32), /does not match its sha256 checksum/],
    ['no checksum', Buffer.alloc(0), /sha256 checksum not found/],
  ] as const) {
    const endpoint = await serve(t, (stream) => send(stream, Buffer.concat([damaged, checksum])));
    const { code, stderr } = await ctl('snapshot', 'save', file, endpoint);
    assert.equal(code, 5, name);
    assert.match(stderr, reason, name);
    assertUnchanged();
  }
});

test('a signal removes the partial file of a save', { skip: skipWithout(programOnPath('flock')) }, async (t) => {
  const { file, assertUnchanged } = await sample();
  const endpoint = await serve(t, () => void child.kill('SIGTERM'));
  const program = join(bundleDir, 'ctl.cjs');
  const child = spawn(process.execPath, [program, 'ctl', 'snapshot', 'save', file, endpoint], { stdio: 'ignore' });
  assert.deepEqual(await once(child, 'exit'), [null, 'SIGTERM']);
  assertUnchanged();
});
