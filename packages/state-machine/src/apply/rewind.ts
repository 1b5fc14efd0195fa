import { decodeStored, etcdserverpb } from '@quorate/api';
import { type Backend, BucketId } from '@quorate/storage';
import { leaseKey } from '../lease/lessor.ts';
import { withNestedTxns } from '../mvcc/index.ts';
import { AlarmStore } from './alarm-store.ts';
import type { CommittedEntry } from './types.ts';

const { AlarmAction, InternalRaftRequest } = etcdserverpb;

type Request = etcdserverpb.InternalRaftRequest;

const tagsOf = (...keys: string[]): number[] =>
  InternalRaftRequest.fields.filter(({ key }) => keys.includes(key)).map(({ number }) => (number << 3) | 2);
/** An entry begins with the tag of its request. */
const stateTags = tagsOf('leaseGrant', 'alarm');
const writeTags = [...stateTags, ...tagsOf('put', 'deleteRange', 'txn', 'leaseRevoke')];

/**
 * Resets the alarms and the leases of a database of etcd 3.4 to their state at the database's index.
 *
 * etcd 3.4 stores the index only when keys or users change. Its database can therefore have the effects of later
 * entries, which a member applies again. A put that has failed for an alarm or a missing lease would then succeed. The
 * function changes only what the log proves, and the later entries make each change again.
 * @param entries all normal entries that the log still has
 * @param isWholeLog whether the log begins with the first entry of the cluster
 * @returns the indexes of the later entries that may get another result, because the log does not show that state
 */
export function rewindToIndex(
  backend: Pick<Backend, 'get' | 'put' | 'delete' | 'range' | 'consistentIndex'>,
  entries: readonly CommittedEntry[],
  isWholeLog: boolean,
): number[] {
  const alarms = new AlarmStore(backend);
  const isActive = new Map<string, boolean>();
  const granted = new Set<bigint>();
  const later: { index: number; request: Request }[] = [];
  const doubtful = new Set<number>();
  const doubt = (dependsOnIt: (request: Request) => boolean) => {
    for (const { index, request } of later) if (dependsOnIt(request)) doubtful.add(index);
  };
  const usedLeases = new Set<bigint>();
  for (const { index, data } of entries) {
    const isLater = index > backend.consistentIndex;
    if (!(isLater ? writeTags : stateTags).includes(data[0] ?? 0)) continue;
    const request = decodeStored(InternalRaftRequest, data);
    const { alarm, leaseGrant } = request;
    if (leaseGrant !== undefined) {
      const { id } = leaseGrant;
      if (!isLater) granted.add(id);
      else if (isWholeLog && !granted.has(id)) backend.delete(BucketId.lease, leaseKey(id));
      else if (usedLeases.delete(id) && backend.get(BucketId.lease, leaseKey(id)) !== undefined) {
        doubt((earlier) => leasesOf(earlier).includes(id));
      }
    } else if (alarm?.action === AlarmAction.ACTIVATE || alarm?.action === AlarmAction.DEACTIVATE) {
      const name = `${alarm.memberId}/${alarm.alarm}`;
      const activates = alarm.action === AlarmAction.ACTIVATE;
      if (!isLater) isActive.set(name, activates);
      else if (isActive.get(name) === true) alarms.activate(alarm.memberId, alarm.alarm);
      else if (isWholeLog || isActive.has(name)) alarms.deactivate(alarm.memberId, alarm.alarm);
      else if (activates === alarms.list(alarm.alarm).some(({ memberId }) => memberId === alarm.memberId)) {
        // An alarm that begins too early forbids a new grant of a revoked lease. One that ends too early allows any
        // write.
        doubt((earlier) => !activates || earlier.leaseRevoke !== undefined);
      }
    }
    if (!isLater || alarm !== undefined) continue;
    later.push({ index, request });
    for (const id of leasesOf(request)) usedLeases.add(id);
  }
  return [...doubtful];
}

function leasesOf({ put, txn }: Request): bigint[] {
  if (txn === undefined) return put === undefined ? [] : [put.lease];
  return withNestedTxns(txn).flatMap(({ success, failure }) =>
    [...success, ...failure].flatMap(({ requestPut }) => requestPut?.lease ?? []),
  );
}
