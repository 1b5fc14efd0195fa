import { hexFromBytes, utf8ToBytes } from '@quorate/base';
import { AuthStore, type Cluster, type Lessor } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import { passwordFormOf } from '../membership/versions/password-form.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { Access, type AccessDeps } from '../services/access.ts';
import type { MemberDeps } from './member-deps.ts';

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

/** Creates the access checks that the member's services use. */
export function openAccess(
  deps: MemberDeps,
  config: MemberConfig,
  auth: AuthStore,
  replica: MemberReplica,
  parts: Pick<AccessDeps, 'gate' | 'writeAdmission' | 'lacksSpaceFor' | 'limits' | 'appliedIndex'>,
): Access {
  const committedIndex = () => replica.committedIndex;
  const fingerprint = (token: string) => {
    const digest = deps.sha256();
    digest.update(utf8ToBytes(token));
    return hexFromBytes(digest.finish()).slice(0, 12);
  };
  const { tokens, logger } = deps;
  return new Access(
    { ...parts, auth, tokens, logger, proposals: replica, reads: replica, committedIndex, fingerprint },
    { clientCertAuth: config.clientTls.clientCertAuth },
  );
}
