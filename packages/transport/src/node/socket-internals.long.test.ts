import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

/** Sends some bytes over a connection, and prints them with the ways that they have taken. */
const program = `
  import { once } from 'node:events';
  import { connect, createServer } from 'node:net';
  import { tryWrite } from '@quorate/base/node';
  const { readIntoSharedBuffer } = await import(${JSON.stringify(new URL('shared-read-buffer.ts', import.meta.url))});
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const writer = connect(server.address().port, '127.0.0.1');
  const [[reader]] = await Promise.all([once(server, 'connection'), once(writer, 'connect')]);
  const bytes = Buffer.from('hello');
  const written = tryWrite(writer, bytes);
  const print = (way) => (received) => process.stdout.write(written + ' ' + way + ' ' + Buffer.from(received), () => process.exit());
  readIntoSharedBuffer(reader.on('data', print('public')), 100, print('private'));
  writer.end(bytes.subarray(written));
`;

const run = (value: string) =>
  execFileSync(process.execPath, ['--input-type=module', '--eval', program], {
    cwd: new URL('.', import.meta.url),
    env: { ...process.env, QUORATE_SOCKET_INTERNALS: value },
    encoding: 'utf8',
  });

test('QUORATE_SOCKET_INTERNALS=off turns off both uses of private fields', {
  skip: process.platform === 'win32' && 'this test does not run on Windows',
}, () => {
  assert.equal(run(''), '5 private hello');
  assert.equal(run('off'), '0 public hello');
});
