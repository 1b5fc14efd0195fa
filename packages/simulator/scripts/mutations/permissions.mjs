// Bugs in users, roles and tokens.
import { edit } from './edit.mjs';

/** @type {import('./edit.mjs').Mutation[]} */
export const permissions = [
  {
    name: 'changed permissions stay cached',
    why: 'A user keeps a revoked permission, and members differ depending on what they have cached.',
    seeds: 20,
    edits: [edit('auth/auth-requests.js', 'if (context.records.revision !== before)', 'if (false)')],
  },
  {
    name: 'permissions are stale after a snapshot',
    why: 'The member checks old users and roles, and accepts or rejects other requests than the rest.',
    seeds: 1000,
    edits: [edit('auth/auth-store.js', 'this.permissions.clearCache();', '')],
  },
  {
    name: 'auth store keeps the old database after a snapshot',
    why: 'The member reads users and roles from a database that nobody updates any more.',
    seeds: 20,
    edits: [edit('member/member-state.js', 'this.auth.restore(backend);', '')],
  },
  {
    name: 'tokens stay valid after a snapshot',
    why: 'The password of the user may have changed. This member still accepts tokens of the old one.',
    seeds: 300,
    edits: [edit('auth/auth-store.js', 'this.deps.tokens?.allInvalidated();', '')],
  },
];
