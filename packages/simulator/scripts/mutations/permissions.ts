// Bugs in users, roles and tokens.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const permissions: Mutation[] = [
  {
    name: 'changed permissions stay cached',
    why: 'A user keeps a revoked permission, and members differ depending on what they have cached.',
    seeds: 20,
    detectedAt: 2,
    edits: [edit('auth/auth-requests.ts', 'if (context.records.revision !== before)', 'if (false)')],
  },
  {
    name: 'permissions are stale after a snapshot',
    why: 'The member uses old users and roles. So it accepts or rejects different requests than the other members.',
    seeds: 1000,
    detectedAt: 3,
    edits: [edit('auth/auth-store.ts', 'this.permissions.clearCache();', '')],
  },
  {
    name: 'auth store keeps the old database after a snapshot',
    why: 'The member reads users and roles from a database that nobody updates any more.',
    seeds: 20,
    detectedAt: 3,
    edits: [edit('member/member-state.ts', 'this.auth.restore(backend);', '')],
  },
  {
    name: 'tokens stay valid after a snapshot',
    why: 'The snapshot may contain a new password for a user. The member still accepts tokens that were issued for the old password.',
    seeds: 300,
    detectedAt: 30,
    edits: [edit('auth/auth-store.ts', 'this.deps.tokens?.allInvalidated();', '')],
  },
];
