import { readBarrier } from '@quorate/replica/core';
import { makeMemberId } from '@quorate/state-machine';
import { enableInitialAuth, type InitialAuthDeps } from '../auth/initial-auth.ts';
import type { PublisherDeps } from '../membership/publisher.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { PartContext } from './part-context.ts';

/** Returns the step that enables authentication in a new cluster, if the member is configured for that. */
export function makeInitialAuth(
  { deps, config, storage, state, instance }: PartContext,
  replica: MemberReplica,
): PublisherDeps['prepare'] {
  const { logger, passwords, initialRootPassword: rootPassword } = deps;
  if (rootPassword === undefined) return undefined;
  const ownUrls = config.initialCluster.get(config.name) ?? [];
  const authDeps: InitialAuthDeps = {
    logger,
    passwords,
    rootPassword,
    auth: state.auth,
    cluster: state.cluster,
    proposals: replica,
    catchUp: () => readBarrier(replica),
    memberId: storage.memberId,
    isFounder: storage.memberId === makeMemberId(deps.sha1, ownUrls, config.initialClusterToken),
    isRestored: () => ['restored', 'forced'].includes(instance.current.origin),
    hasKeys: () => state.store.currentRevision > 1,
  };
  return (form) => enableInitialAuth(authDeps, form);
}
