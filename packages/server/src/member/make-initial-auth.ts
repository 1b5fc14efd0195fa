import { readBarrier } from '@quorate/replica/core';
import { enableInitialAuth, type InitialAuthDeps } from '../auth/initial-auth.ts';
import type { PublisherDeps } from '../membership/publisher.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { PartContext } from './part-context.ts';

/** Returns the step that enables authentication in a new cluster, if the member is configured for that. */
export function makeInitialAuth(
  { deps, state, instance }: PartContext,
  replica: MemberReplica,
): PublisherDeps['prepare'] {
  const { logger, passwords, initialRootPassword: rootPassword } = deps;
  if (rootPassword === undefined) return undefined;
  const authDeps: InitialAuthDeps = {
    logger,
    passwords,
    rootPassword,
    auth: state.auth,
    cluster: state.cluster,
    proposals: replica,
    catchUp: () => readBarrier(replica),
    hasHistory: () => state.store.currentRevision > 1 || ['restored', 'forced'].includes(instance.current.origin),
  };
  return (form) => enableInitialAuth(authDeps, form);
}
