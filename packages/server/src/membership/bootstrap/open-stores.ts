import type { Logger, Metrics } from '@quorate/base';
import { AuthStore, type Cluster, compareVersions, Lessor, leaseTtlSecondsMin } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';
import type { MemberDeps } from '../../contracts/member-deps.ts';
import { passwordFormOf } from '../versions/password-form.ts';

/** Since this cluster version all members store lease checkpoints. */
const persistingVersion = '3.6.0';

/** Opens the store of users and roles that the log's entries change. */
export function openAuth(
  deps: Pick<MemberDeps, 'logger'> &
    Partial<Pick<MemberDeps, 'tokens'>> & {
      readonly passwords: Pick<MemberDeps['passwords'], 'hashNow'> & Partial<MemberDeps['passwords']>;
    },
  cluster: Cluster,
  leases: Lessor,
  backend: Backend,
): AuthStore {
  const { logger, tokens, passwords } = deps;
  return new AuthStore({
    backend,
    leases,
    logger,
    ...(tokens && { tokens }),
    hashPassword: (password) => passwords.hashNow(password),
    hashInSteps: (password) => passwords.hashInSteps?.(password),
    clusterVersion: () => cluster.version,
    countsOwnEntry: () => passwordFormOf(cluster.version, false) === 'plain',
  });
}

/** Restores the leases of a database. */
export function openLessor(
  { logger, metrics }: { readonly logger: Logger; readonly metrics: Metrics },
  config: MemberConfig,
  cluster: Cluster,
  backend: Backend,
): Lessor {
  const electionTicks = Math.floor(config.electionMs / config.heartbeatMs);
  return new Lessor(
    { backend, logger, metrics },
    {
      ttlSecondsMin: leaseTtlSecondsMin(electionTicks, config.heartbeatMs),
      persistsCheckpoints: () =>
        config.featureGates.get('LeaseCheckpointPersist') === true ||
        compareVersions(cluster.version ?? '0.0.0', persistingVersion) >= 0,
    },
  );
}
