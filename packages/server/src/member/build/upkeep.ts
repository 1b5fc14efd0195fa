import type { Autopilot } from '@quorate/autopilot';
import { DirectoryMonitor, SpeedMonitor } from '@quorate/replica/core';
import { memberIdText } from '@quorate/state-machine';
import type { MemberPart } from '../../contracts/member-part.ts';
import { Maintenance } from '../../maintenance/maintenance.ts';
import { Leadership } from '../leadership.ts';
import { StallMonitor } from '../stall-monitor.ts';
import { makeAutopilot, makeQuotaKeeper } from './autopilot.ts';
import type { ClusterParts } from './cluster.ts';
import { makeDamageMonitor, makeScrubber } from './healing.ts';
import type { PartContext } from './part-context.ts';
import type { ReplicationParts } from './replication.ts';
import type { RequestParts } from './requests.ts';

export type UpkeepParts = Readonly<ReturnType<typeof buildUpkeep>>;

/** Builds the tasks that watch and repair the member, and that move the leadership. */
export function buildUpkeep(context: PartContext, parts: ReplicationParts & ClusterParts & RequestParts) {
  const { config, state, space, wal, alarms, store, replica, clock, logger, peerClient, spans, memberId } = context;
  const { clusterId, cluster, backend, appliedIndex, serving, disk, onFatal, directory } = context;
  const maintenance = new Maintenance(
    {
      ...{ alarms, store, replica, clock, logger, peerClient, spans, memberId, clusterId, cluster },
      quota: parts.quota,
    },
    config,
  );
  const autopilot = makeAutopilot(context, parts);
  const leadership = makeLeadership(context, parts);
  const moveLeader = (to: bigint) => leadership.move(to);
  const spaceChecks: MemberPart = {
    start: () =>
      space.start({ databaseBytes: () => state.backend.sizeInUse(), allocateLog: (bytes) => wal.allocate(bytes) }),
  };
  return {
    ...{ maintenance, autopilot, leadership, spaceChecks },
    quotaKeeper: makeQuotaKeeper(context, parts),
    speed: makeSpeedMonitor(context, leadership, autopilot),
    stalls: new StallMonitor(
      {
        ...{ backend, replica, appliedIndex, serving, clock, logger },
        streams: parts.streams,
        moveLeader,
        isDiskFull: () => space.isFull,
      },
      config,
    ),
    damage: makeDamageMonitor(context, moveLeader),
    scrubber: makeScrubber(context, parts.snapshotter),
    directoryMonitor: new DirectoryMonitor({
      disk,
      clock,
      onFatal,
      wal,
      directory,
      isDatabaseLost: () => state.backend.isFileLost?.(),
    }),
  };
}

function makeLeadership(context: PartContext, { peers, streams, expiry, releases }: ClusterParts & RequestParts) {
  const { replica, cluster, clock, logger, memberId } = context;
  return new Leadership(
    {
      ...{ clock, logger, memberId, peers, streams, expiry, releases },
      quorumReturnedMs: () => replica.quorumReturnedMs,
      startTransfer: (to) => replica.transferLeadership(to),
      advanceTicks: (ticks) => replica.advanceTicks(ticks),
      leader: () => replica.leader,
      isLeader: () => replica.isLeader,
      leaderLostMs: () => (replica.isLeaderLost ? replica.leaderSilenceMs : 0),
      successors: () => replica.successorsAmong(),
      isSoleVoter: () => cluster.voters.length === 1,
      isSoleMember: () => replica.configuration.voters.length + replica.configuration.learners.length === 1,
    },
    context.config,
  );
}

/** Every member measures. Only a leader with the autopilot transfers the leadership. */
function makeSpeedMonitor(context: PartContext, leadership: Leadership, autopilot: Autopilot | undefined) {
  const { replica, clock, logger, metrics, peerClient, memberId } = context;
  return new SpeedMonitor(
    {
      ...{ replica, clock, logger, metrics, peerClient, memberId },
      members: () => context.cluster.members,
      nameOf: memberIdText,
      transfer:
        autopilot &&
        ((to, reason, figures) => {
          autopilot.recordTransfer(reason, figures);
          void leadership.move(to);
        }),
    },
    { electionMs: context.config.electionMs },
  );
}
