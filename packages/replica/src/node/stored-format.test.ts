import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path/posix';
import { test } from 'node:test';
import { MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { NodePeerDialer } from '@quorate/rafthttp/node';
import { ReplicaNode } from '../library/replica-node.ts';
import { settingsOf } from '../library/settings.ts';
import { ListMachine } from './testing/list-cluster.ts';

test('a directory of format 1 opens with its snapshot, its log and its sessions', async (t) => {
  // The first release has written these files. They must never be written anew.
  const files: Record<string, string> = JSON.parse(
    readFileSync(new URL('../../testdata/format-1.json', import.meta.url), 'utf8'),
  );
  const disk = new MemoryDisk();
  for (const [path, content] of Object.entries(files)) {
    await disk.makeDirectory(dirname(path));
    const file = await disk.open(path, { write: true, create: true });
    await file.write([Buffer.from(content, 'base64')], 0);
    await file.close();
  }
  const machine = new ListMachine();
  const sockets = { dialer: new NodePeerDialer({ dialTimeoutMs: 1 }), serve() {}, async close() {} };
  const loggers = { logger: silentLogger, detailLogger: silentLogger };
  const node = await ReplicaNode.open(
    { clock: new NodeClock(), disk, random: new SeededRandom(1), sockets, onFatal: assert.fail, ...loggers },
    settingsOf({ id: 'a', peers: { a: '127.0.0.1:17301' }, dataDir: '/data', machine }),
  );
  t.after(() => node.stop());
  const commands = [{ a: 1 }, Uint8Array.of(2), Buffer.from('3'), undefined];
  assert.ok(node.status().snapshotIndex > 0);
  assert.deepEqual(await Promise.all(['0', '8'].map((clientId) => node.propose('again', { clientId }))), [1, 9]);
  assert.deepEqual(machine.items, [...commands, 'last in the snapshot', ...commands]);
});
