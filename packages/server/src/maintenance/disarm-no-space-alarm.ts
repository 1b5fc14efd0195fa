import { errors, etcdserverpb } from '@quorate/api';
import type { Logger } from '@quorate/base';
import type { AlarmStore, Cluster, Quota } from '@quorate/state-machine';
import { type Proposals, proposeRequest, RequestField } from '../replica/proposals.ts';
import { encodeAlarm } from './alarm-request.ts';

export interface DisarmNoSpaceAlarmDeps {
  readonly logger: Logger;
  readonly memberId: bigint;
  readonly alarms: Pick<AlarmStore, 'list'>;
  readonly cluster: Pick<Cluster, 'members'>;
  readonly proposals: Proposals;
  readonly quota: Pick<Quota, 'allows' | 'bytes'>;
}

/** This share of the quota must be free. Otherwise the next few writes would raise the alarm again. */
const freeShare = 0.1;

/**
 * Disarms this member's NOSPACE alarm once its database has free space again, after a defragmentation or with a larger
 * quota. Each member decides for itself, because no other one knows its database size and quota. (etcd leaves this to
 * the operator, which is the default here too.)
 *
 * It also disarms the alarms of members that no longer exist, after a removal or a restore. A member that is still full
 * raises its own alarm at the next write.
 */
export async function disarmNoSpaceAlarm(deps: DisarmNoSpaceAlarmDeps): Promise<void> {
  const { logger, memberId, alarms, cluster, proposals, quota } = deps;
  const { NOSPACE } = etcdserverpb.AlarmType;
  const others = new Set(cluster.members.map(({ id }) => id).filter((id) => id !== memberId));
  for (const alarm of alarms.list(NOSPACE).filter((each) => !others.has(each.memberId))) {
    if (!quota.allows(quota.bytes * freeShare)) return;
    const fields = { 'quota-size-bytes': quota.bytes, 'alarm-member-id': alarm.memberId };
    logger.info('the database has room again; disarming alarm NOSPACE', fields);
    const rejection = await proposeRequest(proposals, RequestField.alarm, encodeAlarm(alarm.memberId, NOSPACE, false));
    if (rejection !== undefined)
      logger.warn('failed to disarm alarm NOSPACE', { ...fields, error: errors[rejection].message });
  }
}
