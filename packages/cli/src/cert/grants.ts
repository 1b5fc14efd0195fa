import type { Client } from '@quorate/client';
import { printable, shellWord } from '@quorate/text-formats';
import { badArguments } from '../command-line/arguments.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { failure } from './cluster-folder.ts';

/** The rights that `add-user` gives a user in the running cluster. Without a prefix and a role, it gives none. */
export interface Grants {
  readonly prefix: string | undefined;
  readonly role: string | undefined;
  readonly isReadOnly: boolean;
}

export function grantsOf(user: string, flags: FlagValues): Grants {
  const [prefix, role] = ['prefix', 'role'].map((name) => {
    if (!flags.isSet(name)) return undefined;
    // An unset variable in a script must not grant all keys.
    if (flags.text(name) === '') throw badArguments(`--${name} is empty`);
    if (flags.isOn('anonymous'))
      throw badArguments(`--${name} creates a user in the cluster, so it excludes --anonymous`);
    return flags.text(name);
  });
  const isReadOnly = flags.isOn('read-only');
  if (isReadOnly && prefix === undefined) throw badArguments('--read-only needs --prefix');
  const limit = prefix ?? (role === 'root' ? undefined : role);
  if (limit !== undefined && (user === 'root' || role === 'root'))
    throw badArguments('the user root and the role root may do everything, so no prefix or other role limits them');
  return { prefix, role, isReadOnly };
}

/** Creates what the cluster lacks, so that a repetition completes an interrupted command. Returns lines to print. */
export async function grant({ auth }: Client, user: string, { prefix, role, isReadOnly }: Grants): Promise<string[]> {
  const users = await auth.users();
  if (prefix === undefined && role === undefined) {
    if (!users.includes(user))
      return [`The cluster lacks this user. To add it, run: quorate ctl user add ${shellWord(user)} --no-password`];
    return [`The user ${user} has these roles: ${(await auth.rolesOf(user)).join(', ') || 'none'}`];
  }
  const roles = await auth.roles();
  // The role root works without being created.
  if (role !== undefined && role !== 'root' && !roles.includes(role)) throw failure(`the cluster has no role ${role}`);
  for (const other of prefix !== undefined && roles.includes(user) ? users : []) {
    if (other !== user && (await auth.rolesOf(other)).includes(user))
      throw failure(`${printable(other)} has the role ${user}, and would get the prefix too; choose another name`);
  }
  if (!users.includes(user)) await auth.addUser(user);
  const lines = [];
  if (prefix !== undefined) {
    if (!roles.includes(user)) await auth.addRole(user);
    await auth.grantPermission(user, isReadOnly ? 'read' : 'readWrite', { prefix });
    await auth.grantRole(user, user);
    lines.push(
      `The user ${user} has the role ${user}, which may ${isReadOnly ? 'read' : 'read and write'} the prefix ${prefix}`,
    );
    if ((await auth.permissionsOf(user)).length > 1)
      lines.push(`The role keeps its earlier permissions. To see them, run: quorate ctl role get ${shellWord(user)}`);
  }
  if (role !== undefined) {
    await auth.grantRole(user, role);
    lines.push(`The user ${user} has the role ${role}.`);
  }
  return lines;
}
