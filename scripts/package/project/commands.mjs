import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { shell, startServer } from './servers.mjs';

assert.match(shell('quorate --version'), /^etcd Version/m);
assert.match(shell('etcdutl version'), /^etcdutl version/);
const server = await startServer(mkdtempSync('data-'));
assert.equal(server.ctl('put a 1'), 'OK\n');
const log = await server.stop();
// Windows has no SIGTERM.
if (process.platform !== 'win32') assert.match(log, /closed etcd server/);
