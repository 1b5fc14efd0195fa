import { decodeStored, etcdserverpb } from '@quorate/api';
import { type Backend, BucketId } from '@quorate/storage';
import { leaseKey } from '../lease/lessor.ts';
import { AlarmStore } from './alarm-store.ts';
import type { CommittedEntry } from './types.ts';

const { AlarmAction, InternalRaftRequest } = etcdserverpb;

/** An entry begins with the tag of its request: field 8 is a lease grant, and field 10 is an alarm. */
const leaseGrantTag = 0x42;
const alarmTag = 0x52;

/**
 * Returns the alarms and the leases of a database of etcd 3.4 to their state at the database's index.
 *
 * etcd 3.4 stores the index only when keys or users change. Its database can therefore have the effects of later
 * entries, which a member applies again. A put that has failed for an alarm or a missing lease would then succeed. The
 * function changes only what the log proves, and the later entries make each change again.
 * @param entries all normal entries that the log still has
 * @param isWholeLog whether the log begins with the first entry of the cluster
 */
export function rewindToIndex(
  backend: Pick<Backend, 'put' | 'delete' | 'range' | 'consistentIndex'>,
  entries: readonly CommittedEntry[],
  isWholeLog: boolean,
): void {
  const alarms = new AlarmStore(backend);
  const isActive = new Map<string, boolean>();
  const granted = new Set<bigint>();
  for (const { index, data } of entries) {
    if (data[0] !== leaseGrantTag && data[0] !== alarmTag) continue;
    const { alarm, leaseGrant } = decodeStored(InternalRaftRequest, data);
    const isLater = index > backend.consistentIndex;
    if (leaseGrant !== undefined) {
      if (!isLater) granted.add(leaseGrant.id);
      else if (isWholeLog && !granted.has(leaseGrant.id)) backend.delete(BucketId.lease, leaseKey(leaseGrant.id));
    } else if (alarm?.action === AlarmAction.ACTIVATE || alarm?.action === AlarmAction.DEACTIVATE) {
      const name = `${alarm.memberId}/${alarm.alarm}`;
      if (!isLater) isActive.set(name, alarm.action === AlarmAction.ACTIVATE);
      else if (isActive.get(name) === true) alarms.activate(alarm.memberId, alarm.alarm);
      else if (isWholeLog || isActive.has(name)) alarms.deactivate(alarm.memberId, alarm.alarm);
    }
  }
}
