import { listHealings } from '@quorate/recovery';
import { DamageMonitor } from '../healing/damage-monitor.ts';
import { damagesMax, damagesWithinMs } from '../healing/damage-reports.ts';
import { fetchPeerHashes } from '../maintenance/peer-hashes.ts';
import { mendedPagesCounter } from '../membership/bootstrap/open-database.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { PartContext } from './part-context.ts';
import { predictRepair } from './predict-repair.ts';

/** Another member hashes its keys at least this fast. */
const hashedBytesPerMsMin = 10_000;

export function makeDamageMonitor(
  context: PartContext,
  replica: MemberReplica,
  moveLeader: (to: bigint) => Promise<boolean>,
): DamageMonitor {
  const { deps, config, storage, state, serving, requestTimeoutMs } = context;
  const { clock, disk, logger, metrics, peerClient } = deps;
  const { memberId, clusterId, directory } = storage;
  const others = () => replica.configuration.voters.filter((id) => id !== memberId);
  let isMoving = false;
  const avoidLeadership = (avoids: boolean) => {
    replica.candidacy.hasDamage = avoids;
    const to = avoids && replica.isLeader ? replica.successorsAmong().find((id) => replica.isFit(id)) : undefined;
    if (to === undefined || isMoving) return;
    isMoving = true;
    void moveLeader(to).then(() => {
      isMoving = false;
    });
  };
  const isMajority = (ids: readonly bigint[]) => ids.length > replica.configuration.voters.length / 2;
  const hasWorkingMajority = () => isMajority(others().filter((id) => replica.isWorking(id)));
  const hasIntactMajority = async () => {
    if (!hasWorkingMajority()) return false;
    // A hash reads all keys. The replacement needs a majority that can do so, and two damaged members must not leave.
    const timeoutMs = requestTimeoutMs + state.backend.sizeInUse() / hashedBytesPerMsMin;
    const peers = { logger, peerClient, cluster: state.cluster, memberId, clusterId };
    const hashes = await fetchPeerHashes(peers, 0, timeoutMs);
    return isMajority(others().filter((id) => hashes.some((peer) => peer.id === id && peer.hash !== undefined)));
  };
  const mayRestart = async () => {
    const timesMs = await listHealings(disk, directory.layout);
    return timesMs.filter((timeMs) => clock.wallMs() - timeMs < damagesWithinMs).length < damagesMax;
  };
  mendedPagesCounter(metrics).add(0);
  return new DamageMonitor(
    {
      clock,
      logger,
      metrics,
      serving,
      store: () => state.store,
      mayRestart,
      predictRepair: (restoreBits, stopped) => predictRepair(context, hasIntactMajority, restoreBits, stopped),
      hasWorkingMajority,
      isFollowing: () => !replica.isLeader && replica.leader !== 0n,
      avoidLeadership,
      restart: deps.restartAfterDamage ?? deps.onFatal,
    },
    config.electionMs,
  );
}
