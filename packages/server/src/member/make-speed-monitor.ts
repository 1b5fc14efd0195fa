import type { Autopilot } from '@quorate/autopilot';
import { SpeedMonitor } from '@quorate/replica/core';
import { memberIdText } from '@quorate/state-machine';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { Leadership } from './leadership.ts';
import type { PartContext } from './part-context.ts';

/** Every member measures. Only a leader with the autopilot transfers the leadership. */
export function makeSpeedMonitor(
  { deps, config, storage: { memberId, cluster } }: PartContext,
  parts: {
    readonly replica: MemberReplica;
    readonly leadership: Leadership;
    readonly autopilot: Autopilot | undefined;
  },
): SpeedMonitor {
  const { replica, leadership, autopilot } = parts;
  return new SpeedMonitor(
    {
      ...deps,
      memberId,
      replica,
      members: () => cluster.members,
      nameOf: memberIdText,
      transfer:
        autopilot &&
        ((to, reason, figures) => {
          autopilot.recordTransfer(reason, figures);
          void leadership.move(to);
        }),
    },
    { electionMs: config.electionMs },
  );
}
