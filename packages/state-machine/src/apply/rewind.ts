import { decodeStored, etcdserverpb } from '@quorate/api';
import { type Backend, BucketId } from '@quorate/storage';
import { leaseKey } from '../lease/lessor.ts';
import { withNestedTxns } from '../mvcc/index.ts';
import { AlarmStore } from './alarm-store.ts';
import { type Divergence, divergenceBy, keyOf } from './divergence.ts';
import type { CommittedEntry } from './types.ts';

const { AlarmAction, InternalRaftRequest } = etcdserverpb;

type Request = etcdserverpb.InternalRaftRequest;
type Database = Pick<Backend, 'get' | 'put' | 'delete' | 'range' | 'consistentIndex'>;

/** An entry after the index of the database. */
export interface LaterEntry {
  readonly index: number;
  readonly request: Request;
  /**
   * Whether the lease or the alarm of the entry existed at the index. It is undefined if the log does not show that.
   */
  readonly existed: boolean | undefined;
}

const tagsOf = (...keys: string[]): number[] =>
  InternalRaftRequest.fields.filter(({ key }) => keys.includes(key)).map(({ number }) => (number << 3) | 2);
/** An entry begins with the tag of its request. */
const stateTags = tagsOf('leaseGrant', 'alarm');
const writeTags = [...stateTags, ...tagsOf('put', 'deleteRange', 'txn', 'leaseRevoke')];

/** Tells whether {@link entriesAfter} needs an entry that the database already has. */
export const isNeededForRewind = (data: Uint8Array): boolean => stateTags.includes(data[0] ?? 0);

/**
 * Returns the writes after the index of a database of etcd 3.4.
 *
 * etcd 3.4 stores the index only when keys or users change. Its database can therefore have the effects of these
 * entries, which a member applies again. A put that has failed for an alarm or a missing lease would then succeed.
 * @param entries all normal entries that the log still has
 * @param isWholeLog whether the log begins with the first entry of the cluster
 */
export function entriesAfter(
  consistentIndex: number,
  entries: readonly CommittedEntry[],
  isWholeLog: boolean,
): LaterEntry[] {
  // An earlier grant proves nothing: the lease may have been revoked, and a revocation may have been refused.
  const known = new Map<string, boolean | undefined>();
  const later: LaterEntry[] = [];
  for (const { index, data } of entries) {
    const isLater = index > consistentIndex;
    if (!(isLater ? writeTags : stateTags).includes(data[0] ?? 0)) continue;
    const request = decodeStored(InternalRaftRequest, data);
    const { alarm, leaseGrant } = request;
    const activates = alarm?.action === AlarmAction.ACTIVATE;
    if (alarm !== undefined && !activates && alarm.action !== AlarmAction.DEACTIVATE) continue;
    const name = alarm === undefined ? `${leaseGrant?.id}` : `${alarm.memberId}/${alarm.alarm}`;
    if (!isLater) known.set(name, alarm === undefined ? undefined : activates);
    else later.push({ index, request, existed: isWholeLog && !known.has(name) ? false : known.get(name) });
  }
  return later;
}

/** Resets alarms and leases to their state at the index, where the log shows it. The entries make each change again. */
export function rewindToIndex(backend: Database, later: readonly LaterEntry[]): void {
  const alarms = new AlarmStore(backend);
  for (const { request, existed } of later) {
    const { alarm, leaseGrant } = request;
    if (existed === undefined) continue;
    if (leaseGrant !== undefined) backend.delete(BucketId.lease, leaseKey(leaseGrant.id));
    else if (alarm !== undefined && existed) alarms.activate(alarm.memberId, alarm.alarm);
    else if (alarm !== undefined) alarms.deactivate(alarm.memberId, alarm.alarm);
  }
}

/** Returns the entries that may get another result than before, by their indexes, because no rewind is possible. */
export function entriesInDoubt(backend: Database, later: readonly LaterEntry[]): Map<number, Divergence> {
  const alarms = new AlarmStore(backend);
  const doubtful = new Map<number, Divergence>();
  const usedLeases = new Set<bigint>();
  const doubtBefore = (end: number, dependsOnIt: (request: Request) => boolean) => {
    for (const { index, request } of later.slice(0, end)) {
      if (request.alarm === undefined && dependsOnIt(request))
        doubtful.set(index, divergenceBy('refused-replay', keyOf(request)));
    }
  };
  for (const [position, { request, existed }] of later.entries()) {
    const { alarm, leaseGrant } = request;
    for (const id of leasesOf(request)) usedLeases.add(id);
    if (existed !== undefined) continue;
    if (leaseGrant !== undefined) {
      const { id } = leaseGrant;
      if (usedLeases.delete(id) && backend.get(BucketId.lease, leaseKey(id)) !== undefined)
        doubtBefore(position, (earlier) => leasesOf(earlier).includes(id));
    } else if (alarm !== undefined) {
      const activates = alarm.action === AlarmAction.ACTIVATE;
      // An alarm that begins too early forbids a new grant of a revoked lease. One that ends too early allows any
      // write.
      if (activates === alarms.list(alarm.alarm).some(({ memberId }) => memberId === alarm.memberId))
        doubtBefore(position, (earlier) => !activates || earlier.leaseRevoke !== undefined);
    }
  }
  return doubtful;
}

function leasesOf({ put, txn }: Request): bigint[] {
  if (txn === undefined) return put === undefined ? [] : [put.lease];
  return withNestedTxns(txn).flatMap(({ success, failure }) =>
    [...success, ...failure].flatMap(({ requestPut }) => requestPut?.lease ?? []),
  );
}
