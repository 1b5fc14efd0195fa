// etcd cannot see a gap. It must still work on a directory that has one, and agree with a Quorate member beside it.
import assert from 'node:assert/strict';
import type { ServerKind } from '@quorate/harness';
import type { Machine } from '../autopilot/machine.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import { ctl, startAll, timingFlags } from '../autopilot/site.ts';
import { request, revisionOf, write } from '../backup/requests.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { initialCluster } from '../support/member-group.ts';
import { compacted, key, rangeAt, readAt, watchFrom } from './requests.ts';
import { restoreFile, saveSnapshot } from './restore-file.ts';

/** etcd sends a watcher 1,000 old revisions at a time. For the next ones, 3.6.4 reuses the records that it has read. */
const revisionCount = 1_100;

async function assertEqualHashes(members: readonly Machine[], revision: number): Promise<void> {
  const hashes = new Set<string>();
  for (const member of members) {
    const current = await revisionOf(member);
    const { hash, compact_revision } = await request(member, 'Maintenance.HashKV', { revision: String(revision) });
    hashes.add(`at ${current}: ${hash}, compacted at ${compact_revision}`);
  }
  assert.equal(hashes.size, 1, [...hashes].join('\n'));
}

/** The marker of the restore is the last record while the watchers catch up. */
async function checkWatch(etcd: Machine, last: number, restored: number): Promise<void> {
  const watching = watchFrom(etcd.connection, 2, restored + 1);
  await watchFrom(etcd.connection, 2, last);
  await write(etcd, 'new');
  const revisions = [...Array.from({ length: revisionCount }, (_, i) => 2 + i), restored + 1];
  assert.deepEqual(await watching, revisions.map(String));
}

async function addQuorate(site: DeploySite, etcd: Machine): Promise<Machine> {
  const quorate = await site.add();
  quorate.kind = 'quorate';
  quorate.flags = [...timingFlags, initialCluster([etcd, quorate]), '--initial-cluster-state=existing'];
  await ctl(etcd, 'member', 'add', quorate.name, `--peer-urls=${quorate.peerUrl}`);
  await startAll([etcd, quorate]);
  return quorate;
}

async function checkEtcd(site: DeploySite, kind: ServerKind): Promise<void> {
  site.kind = kind;
  const etcd = await site.startSingle();
  const put = { key, value: Buffer.from('old') };
  await Promise.all(Array.from({ length: revisionCount }, () => request(etcd, 'KV.Put', put)));
  const last = await revisionOf(etcd);
  const restored = await restoreFile(etcd, await saveSnapshot(etcd));
  const inGap = last + 5;
  for (const revision of [2, last, inGap, restored]) assert.equal(await readAt(etcd.connection, revision), 'old');
  await checkWatch(etcd, last, restored);

  // The new member learns of the gap from etcd's snapshot.
  const quorate = await addQuorate(site, etcd);
  const both = [etcd, quorate];
  assert.equal(await readAt(quorate.connection, inGap), compacted);
  const txn = { success: [{ request_range: rangeAt(inGap) }, { request_put: { key, value: Buffer.from('txn') } }] };
  assert.deepEqual(await quorate.connection.unary('KV.Txn', txn), {
    ok: false,
    code: 'OUT_OF_RANGE',
    details: compacted,
  });
  assert.equal(await revisionOf(etcd), restored + 1);
  await request(etcd, 'KV.Txn', txn);
  assert.equal(await quorate.get('key'), 'txn');
  for (const revision of [last, inGap, restored, 0]) await assertEqualHashes(both, revision);

  await request(quorate, 'KV.Compact', { revision: String(inGap), physical: true });
  await assertEqualHashes(both, 0);
  assert.deepEqual(await watchFrom(quorate.connection, 2, Infinity), [`compacted at ${restored}`]);
  const snapshot = await saveSnapshot(etcd);
  await request(etcd, 'KV.Compact', { revision: String(restored + 2), physical: true });
  await assertEqualHashes(both, 0);

  await quorate.kill();
  const again = await restoreFile(etcd, snapshot);
  assert.deepEqual(
    await watchFrom(etcd.connection, restored, await write(etcd, 'again')),
    [restored + 1, restored + 2, again + 1].map(String),
  );
  await request(etcd, 'KV.Compact', { revision: String(restored), physical: true });
  const { hash } = await request(etcd, 'Maintenance.HashKV');
  await etcd.stop();
  etcd.kind = 'quorate';
  await startAll([etcd]);
  assert.equal((await request(etcd, 'Maintenance.HashKV')).hash, hash);
  assert.deepEqual(
    [await readAt(etcd.connection, restored + 2), await readAt(etcd.connection, again - 1)],
    ['txn', compacted],
  );
}

export const etcdScenarios = (['etcd35', 'etcd-3.6.4', 'etcd36', 'etcd37'] as const).map(
  (kind): Scenario<DeploySite> => ({
    name: `etcd: it runs on a directory with a gap, alone and beside Quorate (${kind})`,
    isQuick: kind === 'etcd37',
    needs: [kind],
    run: (site) => checkEtcd(site, kind),
  }),
);
