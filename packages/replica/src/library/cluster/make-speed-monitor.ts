import type { LogFields } from '@quorate/base';
import { makePeerClient, type PeerDialer } from '@quorate/rafthttp';
import { SpeedMonitor } from '../../speed/speed-monitor.ts';
import type { NodeContext, NodeLoop } from '../node-context.ts';
import { raftIdOf } from '../state/membership.ts';
import type { UserStateMachine } from '../state/user-state-machine.ts';

/** Every node measures. Only a leader with the option `chooseLeader` transfers the leadership. */
export function makeSpeedMonitor(
  { deps: { clock, logger, detailLogger }, settings, metrics }: NodeContext,
  { loop, state, dialer }: { readonly loop: NodeLoop; readonly state: UserStateMachine; readonly dialer: PeerDialer },
): SpeedMonitor {
  const transfer = (to: bigint, reason: string, figures: LogFields) => {
    logger.warn('this node transfers the leadership', { reason, ...figures });
    loop.transferLeadership(to);
  };
  return new SpeedMonitor(
    {
      clock,
      metrics,
      logger: detailLogger,
      peerClient: makePeerClient({ clock, dialer }),
      memberId: raftIdOf(settings.id),
      replica: loop,
      members: () => state.cluster.membership.current.map(({ id, url }) => ({ id: raftIdOf(id), peerUrls: [url] })),
      nameOf: (id) => state.cluster.membership.withRaftId(id)?.id ?? settings.id,
      transfer: settings.chooseLeader ? transfer : undefined,
    },
    { electionMs: settings.electionMs },
  );
}
