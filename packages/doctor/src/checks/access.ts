import { type authpb, compareVersions, encodeByteText, isUtf8Text } from '@quorate/api';
import { compareBytes } from '@quorate/base';
import { goQuote, shellWord, shownName } from '@quorate/text-formats';
import {
  counted,
  type Finding,
  firstOf,
  groupsOf,
  type Result,
  type Skipped,
  shownItemsMax,
  step,
} from '../finding.ts';
import { type Access, isFailure } from '../observations.ts';
import type { Context } from './context.ts';

const shown = (name: string): string => shownName(encodeByteText(name));

/** Reports the users and roles that not all releases can handle. */
export function checkAccess(context: Context): Result[] {
  const access = context.observations.stored?.access;
  if (access === undefined) return [];
  if (isFailure(access)) return [{ check: 'users', reason: access.problem }];
  const results = [
    ...invalidGrants(context, access),
    ...invalidNames(context, access),
    ...emptyPasswords(context, access),
    ...skippedRoles(access),
  ];
  const { users, roles } = access;
  if (results.length > 0 || users.length + roles.size === 0) return results;
  const summary = `All releases read the stored users and roles alike: checked ${counted(users.length, 'user')} and ${counted(roles.size, 'role')}.`;
  return [{ subject: 'users', summary, members: [] }];
}

function skippedRoles({ roles }: Access): Skipped[] {
  const failed = [...roles].flatMap(([name, grants]) => (isFailure(grants) ? { name, problem: grants.problem } : []));
  return groupsOf(failed, ({ problem }) => problem).map((group) => ({
    check: 'users',
    reason: `the grants of ${firstOf(group.map(({ name }) => shown(name))).join(', ')}: ${group[0].problem}`,
  }));
}

function isEmptyGrant({ key, rangeEnd }: authpb.Permission): boolean {
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return key.length === 0 || (rangeEnd.length > 0 && !isOpen && compareBytes(key, rangeEnd) >= 0);
}

/** Quorate and newer releases of etcd show this permission for the role root, but it is no stored grant. */
const isShownForRoot = (role: string, { key, rangeEnd }: authpb.Permission): boolean =>
  role === 'root' && key.length === 0 && rangeEnd.length === 1 && rangeEnd[0] === 0;

/** The finding is a note, because no command ends the risk: the entry of a revoked grant stays in the log. */
function invalidGrants({ view, command }: Context, { roles }: Access): Finding[] {
  const details = [...roles].flatMap(([role, grants]) =>
    (isFailure(grants) ? [] : grants)
      .filter((grant) => isEmptyGrant(grant) && !isShownForRoot(role, grant))
      .map(({ key, rangeEnd }) => {
        const range =
          rangeEnd.length === 0 ? `the key ${goQuote(key)}` : `from ${goQuote(key)} to ${goQuote(rangeEnd)}`;
        return `role ${shown(role)}: ${range}`;
      }),
  );
  if (details.length === 0) return [];
  const replace =
    'Replace each member on its own data directory, which is safe. Do not move by adding new members. Revoking these grants does not remove their entries from the log:';
  const add =
    'If you must add a member, add it as a learner. Before clients use it, check that it has the same auth revision:';
  return [
    {
      code: 'invalid-grant',
      severity: 'note',
      summary: `The roles have ${counted(details.length, 'grant')} with an empty key or an empty range. Such a grant permits nothing. Quorate and newer releases of etcd refuse its log entry, so a new member that reads the log from its start gets another auth revision.`,
      members: [],
      steps: [
        { ...step(replace), details: firstOf(details) },
        step(add, command(view.endpointsWithout(), 'doctor --move')),
      ],
    },
  ];
}

function invalidNames({ view }: Context, { users, roles }: Access): Finding[] {
  const names = [
    ...users.map((name) => ({ kind: 'user', name })),
    ...[...roles.keys()].map((name) => ({ kind: 'role', name })),
  ].filter(({ name }) => !isUtf8Text(name));
  if (names.length === 0) return [];
  // The request would stop a member of etcd 3.7. Node.js cannot read such bytes from its arguments, so ctl cannot send
  // it.
  const hasStrictMember = view.etcdResponders.some(({ now }) => compareVersions(now.version, '3.7.0') >= 0);
  const endpoints = shellWord(view.endpointsWithout().join(','));
  const deletions = names
    .filter(({ name }) => !hasStrictMember && !name.includes('\0'))
    .slice(0, shownItemsMax)
    .map(
      ({ kind, name }) =>
        `etcdctl --endpoints=${endpoints} <your flags for TLS and the user> ${kind} delete -- ${byteWord(name)}`,
    );
  const text =
    'Only if you may want to run etcd 3.7 later: create these users and roles again with UTF-8 names, and change their clients. Then delete the old names with the etcdctl of etcd 3.4 to 3.6, while no member runs etcd 3.7. The old names lose their access:';
  return [
    {
      code: 'name-not-utf8',
      severity: 'note',
      summary: `The users and roles have ${counted(names.length, 'name')} with bytes that are not UTF-8. Such names keep working in Quorate, but etcd 3.7 cannot read them.`,
      members: [],
      steps: [
        { ...step(text, ...deletions), details: firstOf(names.map(({ kind, name }) => `${kind} ${shown(name)}`)) },
      ],
    },
  ];
}

/** Quotes any bytes as one word of bash and zsh. */
function byteWord(name: string): string {
  const escaped = [...encodeByteText(name)].map((byte) => {
    const character = String.fromCharCode(byte);
    return /\w/.test(character) ? character : `\\${byte.toString(8).padStart(3, '0')}`;
  });
  return `$'${escaped.join('')}'`;
}

function emptyPasswords({ view, command }: Context, { emptyPasswords: users = [] }: Access): Result[] {
  if (isFailure(users)) return [{ check: 'users', reason: `empty passwords: ${users.problem}` }];
  if (users.length === 0) return [];
  const commands = users
    .slice(0, shownItemsMax)
    .map((name) => command(view.endpointsWithout(), `user passwd -- ${shellWord(name)}`));
  return [
    {
      code: 'empty-password',
      severity: 'warning',
      summary: `Anybody can log in with an empty password as ${firstOf(users.map(shown)).join(', ')}. Only etcd 3.4 creates such users.`,
      members: [],
      steps: [step('Set a password before the move, and give it to the clients of the user:', ...commands)],
    },
  ];
}
