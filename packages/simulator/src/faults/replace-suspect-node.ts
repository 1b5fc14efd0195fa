import { etcdserverpb } from '@quorate/api';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { Admin } from './admin.ts';
import type { AlarmClient } from './alarm-client.ts';

const checkMs = 500;
/** A corruption check that was running during the replacement may activate its alarm within this time. */
const lateAlarmMs = 2_000;

const { CORRUPT } = etcdserverpb.AlarmType;

/**
 * Replaces the member of a suspect node: when it fails, which {@link SimulatedCluster.onCorruptedNodeDown} reports;
 * when a corruption check of the others activates an alarm; or after `forMs` at the latest.
 */
export async function replaceSuspectNode(
  cluster: SimulatedCluster,
  admin: Admin,
  alarmClient: AlarmClient,
  node: SimulatedNode,
  forMs: number,
): Promise<void> {
  const { scheduler, suspectNodes } = cluster;
  const untilMs = scheduler.nowMs + forMs;
  while (suspectNodes.has(node) && scheduler.nowMs < untilMs) {
    await scheduler.delay(checkMs);
    const active = await alarmClient.list(CORRUPT);
    if (active === undefined || active.length === 0) continue;
    cluster.trace.add('admin', `corrupt: ${active.map(({ memberId }) => memberId.toString(16)).join(', ')}`);
    break;
  }
  while (suspectNodes.has(node)) {
    await admin.replace({ node, asLearner: false, restartsRemoved: false });
    if (suspectNodes.has(node)) await scheduler.delay(checkMs);
  }
  await scheduler.delay(lateAlarmMs);
  while (!(await alarmClient.disarm(CORRUPT))) await scheduler.delay(checkMs);
}
