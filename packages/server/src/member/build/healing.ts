import { etcdserverpb } from '@quorate/api';
import { listHealings } from '@quorate/recovery';
import type { Snapshotter } from '@quorate/replica/core';
import { DamageMonitor } from '../../healing/damage-monitor.ts';
import { damagesMax, damagesWithinMs } from '../../healing/damage-reports.ts';
import { Scrubber } from '../../healing/scrubber.ts';
import { fetchPeerHashes } from '../../maintenance/peer-hashes.ts';
import { mendedPagesCounter } from '../../membership/bootstrap/open-database.ts';
import { proposeRequest, RequestField } from '../../replica/proposals.ts';
import type { PartContext } from './part-context.ts';
import { predictRepair } from './predict-repair.ts';

/** Another member hashes its keys at least this fast. */
const hashedBytesPerMsMin = 10_000;

export function makeDamageMonitor(context: PartContext, moveLeader: (to: bigint) => Promise<boolean>): DamageMonitor {
  const { clock, disk, metrics, config, state, replica, memberId, directory, store, serving, logger } = context;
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
    const timeoutMs = config.requestTimeoutMs + state.backend.sizeInUse() / hashedBytesPerMsMin;
    const hashes = await fetchPeerHashes(context, 0, timeoutMs);
    return isMajority(others().filter((id) => hashes.some((peer) => peer.id === id && peer.hash !== undefined)));
  };
  const mayRestart = async () => {
    const timesMs = await listHealings(disk, directory.layout);
    return timesMs.filter((timeMs) => clock.wallMs() - timeMs < damagesWithinMs).length < damagesMax;
  };
  mendedPagesCounter(metrics).add(0);
  return new DamageMonitor(
    {
      ...{ store, serving, clock, logger, metrics },
      mayRestart,
      predictRepair: (restoreBits, stopped) => predictRepair(context, hasIntactMajority, restoreBits, stopped),
      hasWorkingMajority,
      isFollowing: () => !replica.isLeader && replica.leader !== 0n,
      avoidLeadership,
      restart: context.restartAfterDamage ?? context.onFatal,
    },
    config.electionMs,
  );
}

/** A request for the list of alarms goes through the log, and changes nothing. */
const listAlarms = etcdserverpb.AlarmRequest.encode(etcdserverpb.AlarmRequest.create({}));

export function makeScrubber(context: PartContext, snapshotter: Snapshotter): Scrubber {
  const { config, replica, directory, backend, disk, clock, logger, metrics, wal } = context;
  const leaveLogBehind = async () => {
    // The first record after damage cannot be checked, and the snapshot must follow an intact entry.
    await proposeRequest(replica, RequestField.alarm, listAlarms);
    snapshotter.force();
    await proposeRequest(replica, RequestField.alarm, listAlarms);
  };
  return new Scrubber(
    { backend, disk, clock, logger, metrics, wal, layout: directory.layout, leaveLogBehind },
    config.scrubIntervalMs ?? 0,
  );
}
