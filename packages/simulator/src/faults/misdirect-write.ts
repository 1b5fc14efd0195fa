import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { Fault } from '../scenario.ts';
import { databaseOf } from './corrupt-files.ts';

type MisdirectedWrite = Extract<Fault, { kind: 'misdirect-write' }>;

/**
 * Plans a write that the disk acknowledges but stores elsewhere. Until the node crashes, its member knows what it
 * wrote, but not what it overwrote. Afterwards its log may lack entries that it acknowledged, so the member must not
 * vote (see {@link SuspectNodes}). A leader crashes at once, because the others follow it.
 *
 * @param mayBegin runs right before the write; if it returns false, there is no fault
 * @param onBegin runs right before the disk misdirects the write
 */
export function misdirectWrite(
  cluster: SimulatedCluster,
  node: SimulatedNode,
  fault: MisdirectedWrite,
  mayBegin: () => boolean,
  onBegin: () => void,
): void {
  const { pathSuffix, skip, byBytes, mode, downMs } = fault;
  const beforeFault = () => {
    if (!mayBegin()) return false;
    cluster.markSuspect(node);
    onBegin();
    const { processNumber } = node;
    const crashMs = node.member?.isLeader() === true ? 0 : fault.crashMs;
    cluster.scheduler.after(crashMs, () => {
      if (!node.isCurrentProcess(processNumber)) return;
      cluster.planRecovery(node, mode, downMs);
      node.crash('planned');
    });
    return true;
  };
  const into = fault.into === undefined ? undefined : pathOf(node, fault.into);
  node.disk.plannedFaults.push({ operation: 'write', skip, pathSuffix, fault: { byBytes, into }, beforeFault });
}

function pathOf(node: SimulatedNode, what: 'database' | 'log'): string {
  if (what === 'database') return databaseOf(node);
  return `${node.name}.etcd/member/wal/0000000000000000-0000000000000000.wal`;
}
