import { type authpb, hasDifference, isUtf8Text, services } from '@quorate/api';
import {
  type Access,
  type ClusterView,
  type Failure,
  isFailure,
  metricsOf,
  type Responder,
  type StoredData,
} from '@quorate/doctor';
import { formatDuration } from '@quorate/text-formats';
import type { ReaderDeps } from './prober.ts';
import { readV2Content } from './v2-content.ts';

const { Authenticate, RoleGet, RoleList, UserList } = services.Auth.methods;

/** @param triesLogins finds the users with an empty password, which leaves failed logins in the log of a member */
export async function readStoredData(deps: ReaderDeps, view: ClusterView, triesLogins: boolean): Promise<StoredData> {
  const withV2 = view.etcdResponders.filter(({ now }) => hasDifference(now.version, 'v2-keys'));
  const v2 = await Promise.all(
    withV2.map(async ({ endpoint, now }) => [now.id, await readV2Content(deps, endpoint)] as const),
  );
  return { v2: new Map(v2), access: await readAccess(deps, view, triesLogins) };
}

async function readAccess(deps: ReaderDeps, view: ClusterView, triesLogins: boolean): Promise<Access | Failure> {
  const { clock, prober } = deps;
  // The first user or role raises the auth revision, so most clusters need no calls and no permission.
  if (view.responders.every(({ now }) => metricsOf(now)?.authRevision === 1)) return { users: [], roles: new Map() };
  const voters = view.responders.filter(({ now }) => now.hasLeader && !now.isLearner);
  // Only an old etcd shows the grants that newer members have refused.
  const [source] = [...view.etcdResponders.filter((one) => voters.includes(one)), ...voters].sort(
    (a, b) => Number(acceptsInvalidGrants(b)) - Number(acceptsInvalidGrants(a)),
  );
  if (source === undefined) return { problem: 'no voter has a leader' };
  const { endpoint } = source;
  const [userList, roleList] = await Promise.all([
    prober.call(endpoint, UserList, {}),
    prober.call(endpoint, RoleList, {}),
  ]);
  if (isFailure(userList)) return userList;
  if (isFailure(roleList)) return roleList;
  const endMs = clock.nowMs() + prober.timeoutMs;
  const roles = new Map<string, readonly authpb.Permission[] | Failure>();
  for (const role of roleList.roles) {
    // A log entry with such a name would stop etcd 3.7.
    const omitted = isUtf8Text(role) ? lateness(deps, endMs) : { problem: 'the name is not UTF-8' };
    const response = omitted ?? (await prober.call(endpoint, RoleGet, { role }));
    roles.set(role, isFailure(response) ? response : response.perm);
  }
  const { users } = userList;
  const lenient = view.etcdResponders.find(
    (one) => voters.includes(one) && hasDifference(one.now.version, 'empty-password'),
  );
  if (!triesLogins || lenient === undefined) return { users, roles };
  return { users, roles, emptyPasswords: await findEmptyPasswords(deps, lenient.endpoint, users.filter(isUtf8Text)) };
}

const acceptsInvalidGrants = ({ now }: Responder): boolean => hasDifference(now.version, 'invalid-grant');

function lateness({ clock, prober }: ReaderDeps, endMs: number): Failure | undefined {
  if (clock.nowMs() < endMs) return undefined;
  return { problem: `the check needs more than ${formatDuration(prober.timeoutMs)} (--command-timeout)` };
}

/** No call returns the hash of a password, so only a login tells that it is empty. */
async function findEmptyPasswords(
  deps: ReaderDeps,
  endpoint: string,
  users: readonly string[],
): Promise<string[] | Failure> {
  const endMs = deps.clock.nowMs() + deps.prober.timeoutMs;
  const found: string[] = [];
  for (const name of users) {
    const late = lateness(deps, endMs);
    if (late !== undefined) return late;
    const response = await deps.prober.call(endpoint, Authenticate, { name, password: '' });
    if (!isFailure(response)) found.push(name);
    // A user with a password and a user of `--no-password` are both fine.
    else if (response.symbol !== 'ErrGRPCAuthFailed' && response.symbol !== 'PasswordForNoPasswordUser')
      return response.symbol === 'ErrGRPCAuthNotEnabled' ? { problem: 'authentication is off' } : response;
  }
  return found;
}
