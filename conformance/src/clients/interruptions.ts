import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { StallingLink } from './stalling-link.ts';

interface Target {
  readonly cluster: Cluster;
  /** The member of the clients. It is the leader when the interruption begins. */
  readonly member: ClusterMember;
  readonly links: readonly StallingLink[];
}

export interface Interruption {
  readonly name: string;
  /** Runs while the links are stalled, so no client can catch up before the interruption is complete. */
  readonly run: (target: Target) => Promise<void> | void;
}

export const interruptions: readonly Interruption[] = [
  {
    name: 'reset',
    run({ links }) {
      for (const link of links) link.reset();
    },
  },
  {
    name: 'SIGTERM',
    async run({ member }) {
      await member.stop();
      member.start();
    },
  },
  {
    name: 'kill -9',
    async run({ member }) {
      await member.kill();
      member.start();
    },
  },
  {
    name: 'leader change',
    async run({ cluster, member }) {
      member.server?.child.signal('SIGSTOP');
      await cluster.waitLeader(cluster.others(member));
      member.server?.child.signal('SIGCONT');
    },
  },
];
