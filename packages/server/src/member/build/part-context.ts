import type { AlarmStore, AuthStore, Lessor, MvccStore } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';
import type { MemoryBudget } from '../../config/memory-budget.ts';
import type { PartDeps } from '../../contracts/member-deps.ts';
import type { Notify } from '../../contracts/member-part.ts';
import type { ServingState } from '../../contracts/serving-state.ts';
import type { MemberStorage } from '../../membership/bootstrap/member-storage.ts';
import type { ClusterInstance } from '../../membership/instance/cluster-instance.ts';
import type { MemberReplica } from '../../replica/member-replica.ts';
import type { MemberState } from '../member-state.ts';

/** The environment of a member, and the files and the state that `Member.open` has loaded. */
export interface LoadedMember extends PartDeps {
  readonly config: MemberConfig & { readonly requestTimeoutMs: number };
  readonly budget: MemoryBudget;
  readonly storage: MemberStorage;
  readonly state: MemberState;
  readonly instance: ClusterInstance;
  readonly serving: ServingState;
  readonly notify: Notify;
  /** Sends `entriesApplied`. This event is so frequent that it visits only the parts that handle it. */
  readonly notifyApplied: () => void;
  /** Writes the buffered responses to the sockets. */
  readonly flushResponses: () => void;
  /** The caller will call {@link flushResponses} before it returns. */
  readonly announceFlush: () => void;
}

/**
 * The dependencies that many parts share, under the names that their constructors use. The `Deps` type of each part
 * says which of them the part reads.
 */
export interface PartContext
  extends LoadedMember,
    Pick<MemberStorage, 'memberId' | 'clusterId' | 'cluster' | 'firstPeers' | 'raftStorage' | 'wal' | 'directory'> {
  readonly auth: AuthStore;
  readonly alarms: AlarmStore;
  readonly lessor: Lessor;
  /** A snapshot from the leader replaces the store and the backend. */
  readonly store: () => MvccStore;
  readonly backend: () => Backend;
  readonly replica: MemberReplica;
  readonly proposals: MemberReplica;
  readonly reads: MemberReplica;
  readonly appliedIndex: () => number;
}

export function contextOf(opened: LoadedMember, replica: MemberReplica, appliedIndex: () => number): PartContext {
  const { storage, state } = opened;
  const { memberId, clusterId, cluster, firstPeers, raftStorage, wal, directory } = storage;
  const { auth, alarms, lessor } = state;
  return {
    ...opened,
    ...{ memberId, clusterId, cluster, firstPeers, raftStorage, wal, directory },
    ...{ auth, alarms, lessor, store: () => state.store, backend: () => state.backend },
    ...{ replica, proposals: replica, reads: replica, appliedIndex },
  };
}
