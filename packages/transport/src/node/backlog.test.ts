import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { bindServer } from './bind-server.ts';

const count = 700;
const limitFile = '/proc/sys/net/core/somaxconn';
const skip = !(existsSync(limitFile) && Number(readFileSync(limitFile, 'utf8')) >= count) && 'needs a larger somaxconn';

/** Exits when all connections are established. The kernel establishes them without the server. */
const client = `
const { connect } = require('node:net');
let left = ${count};
for (let i = 0; i < ${count}; i++) {
  connect(Number(process.argv[1]), '127.0.0.1').once('connect', () => --left === 0 && process.exit(0));
}
`;

test('clients connect while the event loop is blocked', { skip }, async () => {
  const server = createServer((socket) => socket.destroy());
  const { port } = await bindServer(server, { host: '127.0.0.1' });
  // This blocks the event loop. A client that finds the backlog full would retry every second, forever.
  const { status } = spawnSync(process.execPath, ['-e', client, String(port)], { timeout: 10_000 });
  server.close();
  assert.equal(status, 0);
});
