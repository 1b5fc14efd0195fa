import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { type LogFields, silentLogger } from '@quorate/base';
import { listenerInode } from './port-owner.ts';
import { isSessionLeader } from './shell-session.ts';
import { failureText, readyText, StartLog } from './terminal.ts';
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

test('while a member starts, each warning is logged once and none about defaults; later warnings are all logged', (t) => {
  t.mock.method(process.stderr, 'write', () => true);
  const warnings: string[] = [];
  const warn = (message: string, _fields?: LogFields) => void warnings.push(message);
  const log = new StartLog({ ...silentLogger, warn, fatal: () => undefined, flush: () => Promise.resolve() });
  for (const message of ["'data-dir' was empty; using default", 'odd', 'odd']) log.warn(message);
  log.ready(['http://localhost:2379'], { dataDir: 'd' } as Parameters<StartLog['ready']>[1]);
  for (const message of ['odd', 'odd']) log.warn(message);
  assert.deepEqual(warnings, ['odd', 'odd', 'odd']);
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
