import { memberIdText, type Quota } from '@quorate/state-machine';
import { ClusterLoad } from '../load/cluster-load.ts';
import { LoadCounter, type MemberStatus } from '../load/load-counter.ts';
import { SizeScans } from '../load/size-scans.ts';
import type { Access } from '../services/access.ts';
import type { OpenStreams } from '../services/member-context.ts';
import type { ReplicaParts } from './make-replica.ts';
import type { PartContext } from './part-context.ts';

export interface LoadParts {
  readonly counter: LoadCounter;
  readonly cluster: ClusterLoad;
  readonly sizes: SizeScans;
}

/** Creates the parts that tell an operator who causes the load and what uses the space. */
export function makeLoadParts(
  { deps, config, state, serving, storage: { memberId } }: PartContext,
  { machine, replica }: ReplicaParts,
  { access, quota, streams }: { readonly access: Access; readonly quota: Quota; readonly streams: OpenStreams },
): LoadParts {
  const { clock, metrics, slices, peerClient } = deps;
  const status = (): MemberStatus => ({
    leader: replica.leader === 0n ? '' : memberIdText(replica.leader),
    term: replica.term,
    revision: state.store.currentRevision,
    committedIndex: replica.committedIndex,
    appliedIndex: machine.appliedIndex,
    databaseBytes: state.backend.size(),
    databaseBytesInUse: state.backend.sizeInUse(),
    quotaBytes: Number.isFinite(quota.bytes) ? quota.bytes : 0,
    keys: state.store.keyCount,
    certificates: deps.certificates?.(),
    ...(serving.isUnhealthy && { isUnhealthy: true }),
    isCounting: config.countsLoad,
  });
  const counter = new LoadCounter({ clock, metrics, machine, access, status });
  return {
    counter,
    cluster: new ClusterLoad({ counter, peerClient, memberId, members: () => state.cluster.members }),
    sizes: new SizeScans({ slices, store: () => state.store, isStopping: () => streams.isClosed }),
  };
}
