// node packages/state-machine/bench/long-entries.ts [keys]
// Measures the longest log entries with a backend on disk. It reports the processor time of a delete of all keys, of
// the revocation of one lease and of a transaction of puts.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Init } from '@quorate/api';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { openBackend } from '@quorate/storage';
import { AlarmStore, Applier, Quota } from '../src/apply/index.ts';
import { AuthStore } from '../src/auth/index.ts';
import { Lessor } from '../src/lease/index.ts';
import { openStore } from '../src/mvcc/index.ts';

const count = Number(process.argv[2] ?? 500_000);
const clock = new NodeClock();
const directory = mkdtempSync(join(tmpdir(), 'long-entries-'));
const backend = await openBackend({ disk: new NodeDisk(), clock }, join(directory, 'db'), { onFatal: console.error });
const leases = new Lessor({ backend }, { ttlSecondsMin: 2 });
const store = await openStore({ backend, clock, random: new SeededRandom(7), logger: silentLogger, leases });
const membership = { setClusterVersion() {}, setAttributes() {}, setDowngrade() {} };
const auth = new AuthStore({ backend, leases });
const deps = { store, alarms: new AlarmStore(backend), leases, auth, membership, logger: silentLogger };
const applier = new Applier({ ...deps, quota: new Quota(() => 0, 0) }, backend.consistentIndex);
const { DeleteRangeRequest, InternalRaftRequest, LeaseGrantRequest, LeaseRevokeRequest, PutRequest } = etcdserverpb;
const { RequestHeader, RequestOp, TxnRequest } = etcdserverpb;

const keyOf = (i: number) => latin1ToBytes(`key/${String(i).padStart(16, '0')}`);
let index = applier.appliedIndex;
async function apply(name: string, init: Init<etcdserverpb.InternalRaftRequest>) {
  const header = RequestHeader.create({ id: 1n });
  const data = new Uint8Array(InternalRaftRequest.encode(InternalRaftRequest.create({ header, ...init })));
  index += 1;
  const start = process.cpuUsage();
  applier.apply({ index, term: 1, data });
  const { user, system } = process.cpuUsage(start);
  const took = (user + system) / 1000;
  if (name !== '') console.log(`${name.padEnd(40)} ${took.toFixed(0)} ms`);
}
const value = new Uint8Array(64).fill(120);
const puts = (from: number, to: number, lease: bigint) =>
  TxnRequest.create({
    success: Array.from({ length: to - from }, (_, i) =>
      RequestOp.create({ requestPut: PutRequest.create({ key: keyOf(from + i), value, lease }) }),
    ),
  });
async function fill(lease: bigint) {
  for (let i = 0; i < count; i += 1000) {
    await apply('', { txn: puts(i, i + 1000, lease) });
    if (i % 10_000 === 0) await backend.commit();
  }
  await backend.commit();
}
await apply('', { leaseGrant: LeaseGrantRequest.create({ id: 9n, ttl: 1000 }) });
await fill(0n);
const all = DeleteRangeRequest.create({ key: latin1ToBytes('key/'), rangeEnd: latin1ToBytes('key0') });
await apply(`delete of ${count} keys`, { deleteRange: all });
await backend.commit();
await fill(9n);
await apply(`end of a lease with ${count} keys`, { leaseRevoke: LeaseRevokeRequest.create({ id: 9n }) });
await backend.commit();
await apply(`transaction of ${count / 5} puts`, { txn: puts(0, count / 5, 0n) });
await backend.close();
rmSync(directory, { recursive: true });
