import { hashKeys } from '@quorate/state-machine';
import type { GrpcServer } from '@quorate/transport';
import { defragment } from '../maintenance/defragment.ts';
import { Downgrades } from '../membership/versions/downgrades.ts';
import { passwordFormOf } from '../membership/versions/password-form.ts';
import { registerAuth } from '../services/auth.ts';
import { registerCluster } from '../services/cluster.ts';
import { registerConcurrency } from '../services/concurrency.ts';
import { registerHealth } from '../services/health.ts';
import { registerKeyValue } from '../services/kv.ts';
import { registerLease } from '../services/lease.ts';
import { registerLoad } from '../services/load.ts';
import { registerMaintenance } from '../services/maintenance.ts';
import type { MemberContext } from '../services/member-context.ts';
import { registerWatch } from '../services/watch.ts';
import type { MemberParts } from './build/build-parts.ts';

/** Registers all services of a member on a gRPC server. */
export function registerServices(server: GrpcServer, member: MemberContext, parts: MemberParts): void {
  const { context, quota, expiry, changes, releases } = parts;
  const { config, state, replica, cluster, serving, logger, lessor, random, auth, tokens, passwords } = context;
  registerKeyValue(server, member, {
    // A snapshot from the leader replaces the store.
    get store() {
      return state.store;
    },
    reads: replica,
    header: parts.header,
    requestBytesMax: config.requestBytesMax,
    responses: { member, memory: server.responseMemory },
    txnOpsMax: config.txnOpsMax,
  });
  registerWatch(server, member, parts.hub);
  registerLease(server, member, { lessor, random, expiry, leaderLeases: parts.leases });
  registerCluster(server, member, { reads: replica, changes, members: () => cluster.members });
  const passwordForm = () => passwordFormOf(cluster.version, cluster.members.length === 1);
  registerAuth(server, member, {
    auth,
    tokens,
    passwords,
    reads: replica,
    proposals: replica,
    releases,
    logger,
    passwordForm,
    sha256: context.sha256,
  });
  registerConcurrency(server, member, parts.remover);
  registerLoad(server, member, parts.load);
  registerHealth(server, member, serving);
  registerMaintenance(server, member, {
    get backend() {
      return state.backend;
    },
    raftIndex: () => replica.committedIndex,
    appliedIndex: context.appliedIndex,
    alarms: () => state.alarms.list(0),
    instanceId: () => context.instance.current.id,
    descent: () => state.store.descent,
    storageVersion: () => parts.versions.storageVersion ?? '',
    downgrade: () => cluster.downgrade,
    quotaBytes: () => (Number.isFinite(quota.bytes) ? quota.bytes : 0),
    hashKeyValues: (revision) => hashKeys(state.store, revision),
    isLeader: () => replica.isLeader,
    isVoter: (id) => replica.configuration.voters.includes(id),
    moveLeader: (to) => parts.leadership.move(to),
    downgrades: new Downgrades(context),
    clusterVersion: () => cluster.version,
    snapshot: async () => {
      const { compactor } = state.store;
      compactor.hurry();
      // The compactor reports its failure, and a member in trouble needs its backup most.
      await compactor.whenIdle().catch(() => {});
      return state.backend.snapshot();
    },
    defragment: async () => {
      if (!(await state.store.compactor.whenDeletedOrBlocked()))
        logger.warn('defragmenting without the space of the last compaction, which waits for a slow reader');
      const stopsServing = config.featureGates.get('StopGRPCServiceOnDefrag') === true;
      const isStopping = () => member.streams.isClosed;
      await defragment({ logger, backend: state.backend, serving, stopsServing, isStopping });
    },
    sha256: context.sha256,
  });
}
