import { type authpb, errors, type Method, services } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import type { AuthState, Grant } from '../model/auth-model.ts';
import { type CallRule, callRule } from './call-rule.ts';

const { Auth, Lease, Maintenance } = services;

/** The user, the role and the key of the permission that a request names. */
interface Subject {
  readonly user?: string;
  readonly role?: string;
  readonly key?: Uint8Array;
}

type AuthTest = (auth: AuthState, subject: Subject) => boolean;

const hasUser: AuthTest = ({ users }, { user = '' }) => users.has(user);
const hasRole: AuthTest = ({ roles }, { role = '' }) => roles.has(role);
const isGranted: AuthTest = ({ users }, { user = '', role = '' }) => users.get(user)?.includes(role) === true;
const hasPermission: AuthTest = ({ roles }, { role = '', key }) =>
  key !== undefined && roles.get(role)?.some((grant) => grant.key === latin1FromBytes(key)) === true;
const not =
  (test: AuthTest): AuthTest =>
  (auth, subject) =>
    !test(auth, subject);

/** Maps the text of an error to its cause. */
const causes = new Map<string | undefined, AuthTest>([
  [errors.ErrGRPCUserAlreadyExist.message, hasUser],
  [errors.ErrGRPCUserNotFound.message, not(hasUser)],
  [errors.ErrGRPCRoleAlreadyExist.message, hasRole],
  [errors.ErrGRPCRoleNotFound.message, not(hasRole)],
  [errors.ErrGRPCRoleNotGranted.message, not(isGranted)],
  [errors.ErrGRPCPermissionNotGranted.message, not(hasPermission)],
]);

/** Requires a state during the call that explains the response or the error. */
function authRule<Request, Response>(
  method: Method<Request, Response>,
  subjectOf: (request: Request) => Subject,
  explains: (auth: AuthState, subject: Subject, response: Response, request: Request) => boolean,
): CallRule {
  return callRule(method, (call, timeline) => {
    const { request, error } = call;
    const [response] = call.responses;
    const subject = subjectOf(request);
    const fits = (auth: AuthState) =>
      response === undefined
        ? (causes.get(error)?.(auth, subject) ?? true)
        : explains(auth, subject, response, request);
    if (timeline.during(call).some(({ auth }) => fits(auth))) return undefined;
    return `has ${error === undefined ? 'a response' : `the error "${error}"`} that no state of the users explains`;
  });
}

function haveSameItems(found: readonly string[], expected: Iterable<string> | undefined): boolean {
  return expected !== undefined && found.toSorted().join() === [...expected].sort().join();
}

const nameOfGrant = ({ key, rangeEnd, type }: Grant): string => `${key} ${rangeEnd} ${type}`;
const nameOfPermission = ({ key, rangeEnd, permType }: authpb.Permission): string =>
  nameOfGrant({ key: latin1FromBytes(key), rangeEnd: latin1FromBytes(rangeEnd), type: permType });

const noSubject = (): Subject => ({});
const userOf = ({ name }: { readonly name: string }): Subject => ({ user: name });
const roleOf = ({ name }: { readonly name: string }): Subject => ({ role: name });
const asSubject = (request: Subject): Subject => request;

const authRules: readonly CallRule[] = [
  authRule(Auth.methods.UserAdd, userOf, hasUser),
  authRule(Auth.methods.UserDelete, userOf, not(hasUser)),
  authRule(Auth.methods.UserGrantRole, asSubject, isGranted),
  authRule(Auth.methods.UserRevokeRole, ({ name, role }) => ({ user: name, role }), not(isGranted)),
  authRule(Auth.methods.UserGet, userOf, ({ users }, _, { roles }, { name }) => haveSameItems(roles, users.get(name))),
  authRule(Auth.methods.UserList, noSubject, (auth, _, { users }) => haveSameItems(users, auth.users.keys())),
  authRule(Auth.methods.RoleAdd, roleOf, hasRole),
  authRule(Auth.methods.RoleDelete, asSubject, not(hasRole)),
  authRule(Auth.methods.RoleGrantPermission, roleOf, ({ roles }, _, _response, { name, perm }) =>
    (roles.get(name) ?? []).some((grant) => perm !== undefined && nameOfGrant(grant) === nameOfPermission(perm)),
  ),
  authRule(Auth.methods.RoleRevokePermission, asSubject, not(hasPermission)),
  authRule(Auth.methods.RoleGet, asSubject, ({ roles }, { role = '' }, { perm }) =>
    haveSameItems(perm.map(nameOfPermission), roles.get(role)?.map(nameOfGrant)),
  ),
  authRule(Auth.methods.RoleList, noSubject, (auth, _, { roles }) => haveSameItems(roles, auth.roles.keys())),
  authRule(
    Auth.methods.AuthStatus,
    noSubject,
    ({ isEnabled, revision }, _, { enabled, authRevision }) => enabled === isEnabled && authRevision === revision,
  ),
];

/** Checks the calls of an administrator against the users, roles, leases and alarms of the model. */
export const adminRules: readonly CallRule[] = [
  ...authRules,
  // A member lists its own leases, so any state with the revision of the response is correct.
  callRule(Lease.methods.LeaseLeases, ({ responses: [response] }, { states }) => {
    if (response === undefined) return undefined;
    const ids = response.leases.map(({ id }) => String(id));
    const revision = response.header?.revision;
    const isKnown = states.some(
      ({ store: { revision: own, leases } }) =>
        own === revision && leases.size === ids.length && ids.every((id) => leases.has(id)),
    );
    return isKnown ? undefined : `lists leases that never existed together at revision ${revision}`;
  }),
  callRule(Maintenance.methods.Alarm, (call, timeline) => {
    const names = call.responses[0]?.alarms.map(({ alarm, memberId }) => `${alarm}:${memberId}`);
    if (names === undefined) return undefined;
    const isKnown = timeline
      .during(call)
      .some(({ store: { alarms } }) => alarms.size === names.length && names.every((name) => alarms.has(name)));
    return isKnown ? undefined : `lists the alarms [${names.join(', ')}], but others were active`;
  }),
  callRule(Maintenance.methods.Status, ({ responses: [response] }, { states, replay }) => {
    if (response === undefined) return undefined;
    const { header, raftAppliedIndex, dbSize, dbSizeInUse } = response;
    if (dbSizeInUse > dbSize) return `reports ${dbSizeInUse} bytes in use, in a database of ${dbSize} bytes`;
    // The member may still apply a long entry. While it replays its log, it has the later revision of its database.
    const least = states[Math.max(0, raftAppliedIndex - 1)]?.store.revision;
    const revision = header?.revision ?? 0;
    if (least !== undefined && revision >= least && revision <= replay.revision) return undefined;
    return `reports revision ${revision} at entry ${raftAppliedIndex}, which does not match the log`;
  }),
  callRule(Maintenance.methods.Downgrade, ({ request, responses: [response] }) => {
    if (response === undefined) return undefined;
    const [major, minor] = response.version.split('.').map(Number) as [number, number];
    if (request.version === `${major}.${minor - 1}`) return undefined;
    return `accepts a downgrade from ${response.version} to ${request.version}`;
  }),
];
