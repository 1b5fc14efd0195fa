// Finds the rights of a user that contradict the flags of `add-user`.
import { type KeyRange, prefixRangeEnd } from '@quorate/api';
import type { Client, Permission } from '@quorate/client';
import { printable, shellWord } from '@quorate/text-formats';
import { failure } from './cluster-folder.ts';
import type { Grants } from './grants.ts';

const isOpenEnded = ({ rangeEnd }: KeyRange): boolean => rangeEnd.length === 1 && rangeEnd[0] === 0;
const endOf = ({ key, rangeEnd }: KeyRange): Uint8Array => (rangeEnd.length > 0 ? rangeEnd : Uint8Array.of(...key, 0));
const endsAfter = (range: KeyRange, key: Uint8Array): boolean =>
  isOpenEnded(range) || Buffer.compare(endOf(range), key) > 0;

/** Returns why a permission of a role contradicts the prefix. @param mayExceed allows keys outside the prefix */
function conflictOf(permission: Permission, prefix: string, isReadOnly: boolean, mayExceed: boolean) {
  const key = Buffer.from(prefix);
  // UTF-8 has no byte 0xff, so the range of a prefix has an end.
  const end = prefixRangeEnd(key);
  const overlaps = endsAfter(permission, key) && Buffer.compare(permission.key, end) < 0;
  if (isReadOnly && overlaps && permission.access !== 'read') return `may write keys of ${prefix}`;
  const exceeds = Buffer.compare(permission.key, key) < 0 || endsAfter(permission, end);
  return exceeds && !mayExceed ? `has keys outside ${prefix}` : undefined;
}

/**
 * Fails if a limited user has more rights than the flags say, or would have them after the grant.
 * @param options `keepsRights` allows the roles and permissions that the user has beside those of the flags. Flags that
 * name no right allow them too
 */
export async function requireNoSurplus(
  { auth }: Client,
  user: string,
  { prefix, role, isReadOnly }: Grants,
  { keepsRights }: { readonly keepsRights: boolean },
): Promise<void> {
  const held = (await auth.users()).includes(user) ? await auth.rolesOf(user) : [];
  const named = [...(prefix === undefined ? [] : [user]), ...(role === undefined ? [] : [role])];
  const keep = 'To keep its rights, omit --prefix and --role';
  for (const each of held) {
    if (each !== 'root' && (keepsRights || named.length === 0 || named.includes(each))) continue;
    const revoke = `quorate ctl user revoke-role ${shellWord(user)} ${shellWord(each)}`;
    const advice = each === 'root' ? 'If it should do everything, use --role=root' : keep;
    throw failure(
      printable(`the user ${user} of the cluster has the role ${each}. ${advice}. Otherwise run: ${revoke}`),
    );
  }
  if (prefix === undefined) return;
  for (const each of new Set([...held, ...named]).intersection(new Set(await auth.roles()))) {
    for (const permission of await auth.permissionsOf(each)) {
      const conflict = conflictOf(permission, prefix, isReadOnly, keepsRights || each === role);
      if (conflict === undefined) continue;
      const advice = `Choose another name, or revoke the permission that this command shows: quorate ctl role get ${shellWord(each)}`;
      throw failure(printable(`the role ${each} ${conflict}, so the flags do not limit ${user}. ${advice}`));
    }
  }
}
