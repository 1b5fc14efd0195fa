import type { Random } from '@quorate/base';
import { hashKeys, type LeaseExpiry, type Quota, type WatchHub } from '@quorate/state-machine';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import type { Passwords } from '../auth/passwords.ts';
import type { TokenProvider } from '../auth/token-provider.ts';
import type { MemberConfig } from '../config/config.ts';
import { registerLoad } from '../load/load-service.ts';
import { defragment } from '../maintenance/defragment.ts';
import type { MembershipChanges } from '../membership/membership-changes.ts';
import { Downgrades } from '../membership/versions/downgrades.ts';
import type { MemberReleases } from '../membership/versions/member-releases.ts';
import { passwordFormOf } from '../membership/versions/password-form.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { registerAuth } from '../services/auth.ts';
import { registerCluster } from '../services/cluster.ts';
import type { KeyRemover } from '../services/concurrency/key-remover.ts';
import { registerConcurrency } from '../services/concurrency.ts';
import type { HeaderBytes } from '../services/header-bytes.ts';
import { registerHealth } from '../services/health.ts';
import { registerKeyValue } from '../services/kv.ts';
import type { LeaderLeases } from '../services/leader-leases.ts';
import { registerLease } from '../services/lease.ts';
import { registerMaintenance } from '../services/maintenance.ts';
import type { MemberContext } from '../services/member-context.ts';
import { failCall } from '../services/responses.ts';
import type { Digest } from '../services/snapshot-streams.ts';
import { registerWatch } from '../services/watch.ts';
import type { LoadParts } from './make-load.ts';
import type { MemberState } from './member-state.ts';
import type { ServingState } from './serving-state.ts';

/** The parts of a member that its services need. */
export interface ServiceParts {
  readonly member: MemberContext;
  readonly config: MemberConfig;
  readonly state: MemberState;
  readonly replica: MemberReplica;
  readonly quota: Quota;
  readonly header: HeaderBytes;
  readonly hub: WatchHub;
  readonly expiry: LeaseExpiry;
  readonly leases: LeaderLeases;
  readonly changes: MembershipChanges;
  readonly releases: MemberReleases;
  readonly remover: KeyRemover;
  readonly load: LoadParts;
  readonly serving: ServingState;
  readonly random: Random;
  readonly tokens: TokenProvider;
  readonly passwords: Passwords;
  readonly sha256: () => Digest;
  readonly appliedIndex: () => number;
  readonly instanceId: () => string | undefined;
  readonly storageVersion: () => string | undefined;
  /** Raises the NOSPACE alarm unless it is raised already. Calls `then` once it is raised or has failed. */
  raiseNoSpace(then: () => void): void;
  moveLeader(to: bigint): Promise<boolean>;
}

/** Registers all services of a member on a gRPC server. */
export function registerServices(server: GrpcServer, parts: ServiceParts): void {
  const { member, config, state, replica, quota, header, expiry } = parts;
  const refuseForSpace = (call: UnaryCall) => parts.raiseNoSpace(() => failCall(call, 'ErrGRPCNoSpace'));
  registerKeyValue(server, member, {
    // A snapshot from the leader replaces the store.
    get store() {
      return state.store;
    },
    reads: replica,
    header,
    requestBytesMax: config.requestBytesMax,
    responses: { member, memory: server.responseMemory },
    quota,
    txnOpsMax: config.txnOpsMax,
    refuseForSpace,
  });
  registerWatch(server, member, parts.hub);
  registerLease(server, member, {
    lessor: state.lessor,
    expiry,
    leaderLeases: parts.leases,
    quota,
    random: parts.random,
    refuseForSpace,
  });
  registerCluster(server, member, { reads: replica, changes: parts.changes, members: () => state.cluster.members });
  registerAuth(server, member, {
    auth: state.auth,
    tokens: parts.tokens,
    passwords: parts.passwords,
    reads: replica,
    proposals: replica,
    logger: member.logger,
    releases: parts.releases,
    passwordForm: () => passwordFormOf(state.cluster.version, state.cluster.members.length === 1),
  });
  registerConcurrency(server, member, parts.remover);
  registerLoad(server, member, parts.load);
  registerHealth(server, member, parts.serving);
  registerMaintenance(server, member, {
    get backend() {
      return state.backend;
    },
    raftIndex: () => replica.committedIndex,
    appliedIndex: parts.appliedIndex,
    alarms: () => state.alarms.list(0),
    instanceId: parts.instanceId,
    storageVersion: () => parts.storageVersion() ?? '',
    downgrade: () => state.cluster.downgrade,
    quotaBytes: () => (Number.isFinite(quota.bytes) ? quota.bytes : 0),
    hashKeyValues: (revision) => hashKeys(state.store, revision),
    isLeader: () => replica.isLeader,
    isVoter: (id) => replica.configuration.voters.includes(id),
    moveLeader: (to) => parts.moveLeader(to),
    downgrades: new Downgrades({ cluster: state.cluster, proposals: replica, reads: replica, logger: member.logger }),
    clusterVersion: () => state.cluster.version,
    defragment: async () => {
      if (!(await state.store.compactor.whenDeletedOrBlocked()))
        member.logger.warn('defragmenting without the space of the last compaction, which waits for a slow reader');
      await defragment({
        logger: member.logger,
        backend: state.backend,
        serving: parts.serving,
        stopsServing: config.featureGates.get('StopGRPCServiceOnDefrag') === true,
        isStopping: () => member.streams.isClosed,
      });
    },
    sha256: parts.sha256,
  });
}
