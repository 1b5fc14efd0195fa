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
  const { config, state, space, wal } = context;
  const maintenance = new Maintenance({ ...context, quota: parts.quota }, config);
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
      { ...context, streams: parts.streams, moveLeader, isDiskFull: () => space.isFull },
      config,
    ),
    damage: makeDamageMonitor(context, moveLeader),
    scrubber: makeScrubber(context, parts.snapshotter),
    directoryMonitor: new DirectoryMonitor({ ...context, isDatabaseLost: () => state.backend.isFileLost?.() }),
  };
}

function makeLeadership(context: PartContext, { peers, streams, expiry, releases }: ClusterParts & RequestParts) {
  const { replica, cluster } = context;
  return new Leadership(
    {
      ...{ ...context, peers, streams, expiry, releases },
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
  return new SpeedMonitor(
    {
      ...context,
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
