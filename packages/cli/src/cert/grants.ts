import type { Client } from '@quorate/client';
import { printable, shellWord } from '@quorate/text-formats';
import { badArguments } from '../command-line/arguments.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { failure } from './cluster-folder.ts';

/** The rights that `add-user` gives a user in the running cluster. */
interface Grants {
  readonly prefix: string | undefined;
  readonly role: string | undefined;
  readonly isReadOnly: boolean;
}

/** Returns undefined if the flags ask only for a certificate. */
export function grantsOf(flags: FlagValues): Grants | undefined {
  const [prefix, role] = ['prefix', 'role'].map((name) => {
    if (!flags.isSet(name)) return undefined;
    // An unset variable in a script must not grant all keys.
    if (flags.text(name) === '') throw badArguments(`--${name} is empty`);
    const conflict = ['anonymous', 'offline'].find((other) => flags.isOn(other));
    if (conflict !== undefined)
      throw badArguments(`--${name} creates a user in the cluster, so it excludes --${conflict}`);
    return flags.text(name);
  });
  const isReadOnly = flags.isOn('read-only');
  if (isReadOnly && prefix === undefined) throw badArguments('--read-only needs --prefix');
  return (prefix ?? role) === undefined ? undefined : { prefix, role, isReadOnly };
}

/** Creates what the cluster lacks, so that a repetition completes an interrupted command. Returns lines to print. */
export async function grant({ auth }: Client, user: string, { prefix, role, isReadOnly }: Grants): Promise<string[]> {
  const roles = await auth.roles();
  // The role root works without being created.
  if (role !== undefined && role !== 'root' && !roles.includes(role)) throw failure(`the cluster has no role ${role}`);
  const users = await auth.users();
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
  if (!(await auth.status()).isEnabled)
    lines.push(
      'Warning: every certificate may do everything until you run "quorate ctl user add root" and "quorate ctl auth enable".',
    );
  return lines;
}
