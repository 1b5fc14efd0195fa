// Goes through everything that locks, replaces or renames the files of a member.
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { startQuorate } from 'quorate';
import { freeUrls, shell, startServer } from './servers.mjs';

const folder = resolve(mkdtempSync('my data '));
const [dataDir, backup, restored, joined] = ['first', 'backup.db', 'restored', 'joined'].map((name) =>
  join(folder, name),
);

async function assertStored(options) {
  const member = await startQuorate(options);
  assert.equal((await member.client().get('a')).value, '1');
  return member;
}

const server = await startServer(dataDir);
server.ctl('put a 1');
server.ctl('defrag');
await assert.rejects(startQuorate({ dataDir }), /lock|in use/);
server.ctl(`snapshot save "${backup}"`);
await server.stop();
await (await assertStored({ dataDir })).stop();

const [a, b] = await freeUrls(2);
shell(
  `etcdutl snapshot restore "${backup}" --data-dir "${restored}" --initial-cluster default=${a} --initial-advertise-peer-urls ${a}`,
);
const leader = await assertStored({ dataDir: restored, peerUrls: [a] });

// The log of a restored member lacks the key, so a new member can get it only from a snapshot.
await leader.client().cluster.add([b]);
const flags = { name: 'b', 'initial-cluster': `default=${a},b=${b}`, 'initial-cluster-state': 'existing' };
for (let start = 0; start < 2; start++) await (await assertStored({ dataDir: joined, peerUrls: [b], flags })).stop();
await leader.stop({ graceful: false });
