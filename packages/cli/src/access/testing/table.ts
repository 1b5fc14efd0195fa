// This table says who may call what while authentication is enabled. It has the results of etcd 3.7, except for the
// cells that differences.ts names.
//
//     nobody   sends no token
//     forger   sends a token that no member has issued
//     reader   may read the prefix app/ and the key `single`
//     writer   may write the prefix app/, but may not read it
//     editor   has the roles of the reader and of the writer
//     other    may read and write the prefix other/, and may read all keys from x on
//     former   could read and write all keys, until its role lost that permission
//     root     has the role root
//
// The headings abbreviate these names. users.ts has further callers who have lost a right, and open-calls.ts has the
// streams that were opened before the loss.
import { authpb, etcdserverpb, loadMethods, services } from '@quorate/api';
import {
  asLeader,
  fromKey,
  get,
  ifExists,
  key,
  keys,
  lease,
  longValue,
  nested,
  orElse,
  otherKey,
  otherLease,
  pastPrefix,
  prefix,
  put,
  queue,
  queueKey,
  remove,
  singleKey,
  txn,
  watch,
  withGuest,
  withKey,
  withLeader,
  withLeases,
  withoutGuest,
} from './requests.ts';
import { type Context, type Row, type RowOptions, row } from './row.ts';
import { password, permission } from './users.ts';

const { Range, RangeStream, Put, DeleteRange, Txn, Compact } = services.KV.methods;
const { Watch } = services.Watch.methods;
const { LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive, LeaseLeases } = services.Lease.methods;
const { MemberAdd, MemberRemove, MemberUpdate, MemberList, MemberPromote } = services.Cluster.methods;
const { Alarm, Status, Defragment, Hash, HashKV, Snapshot, MoveLeader, Downgrade } = services.Maintenance.methods;
const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Proclaim, Leader, Observe, Resign } = services.Election.methods;
const Auth = services.Auth.methods;
const Health = services.Health.methods;
const { ACTIVATE, DEACTIVATE, GET } = etcdserverpb.AlarmAction;
const { READ } = authpb.PermissionType;

const noLease = withLeases();
const emptyLease = withLeases([]);
const appLease = withLeases(['app/b', 'app/z']);
const mixedLease = withLeases(['app/b', 'other/b', 'app/z']);
/** The reader may read the first and the last key, but not the key between them. */
const gapLease = withLeases(['app/b', 'other/b', 'single']);
const twoLeases = withLeases(['app/b'], ['other/b']);
const id = lease;
const listKeys = { id, keys: true };

const serializable = { key, serializable: true };
const prevKv = { key, prevKv: true };
const longPut = { key, value: longValue };
const needsUser: RowOptions = { unlogged: ['nobody', 'forger'] };
const comparedPut = { ...ifExists({ key }), ...txn(put({ key })) };
const putsOfBoth = txn(put({ key }), put({ key: otherKey }));
const leasedPut = txn(put({ key, lease }));
const unusedDelete = orElse(nested(orElse(remove({ key }))));
const deepPut = txn(nested(txn(nested(txn(put({ key }))))));
const putsWithLeases = txn(put({ key, lease }), put({ ...keys('app/c'), lease: otherLease }));
const sameLease = txn(put({ key, lease }), put({ key: otherKey, lease }));

const noSpace = { memberId: 1n, alarm: etcdserverpb.AlarmType.NOSPACE };
const raiseNoSpace = { action: ACTIVATE, ...noSpace };
const clearNoSpace = { action: DEACTIVATE, ...noSpace };
const raisesAlarm: RowOptions = { after: (users) => users.asRoot(Alarm, clearNoSpace) };
const compaction = ({ revision }: Context) => ({ revision, physical: true });
const ownUrls = ({ peerUrls }: Context) => ({ peerUrls, isLearner: true });
const newUrls = ({ peerUrls }: Context) => ({ id: 1n, peerUrls });
const urlsExist: RowOptions = { fails: 'FailedPrecondition: etcdserver: Peer URLs already exists' };
const noMember: RowOptions = { fails: 'NotFound: etcdserver: member not found' };
const noVersion: RowOptions = { fails: 'InvalidArgument: etcdserver: wrong downgrade target version format' };

const guest = { name: 'guest' };
const guestRole = { role: 'guest' };
const guestLogin = { ...guest, password };
const roleOfGuest = { user: 'guest', ...guestRole };
const readKey = { ...guest, perm: permission(READ, 'app/a') };
const noKey = { ...guest, perm: permission(READ, '') };
const noRange = { ...guest, perm: permission(READ, 'app/a', 'app/a') };
const badGrant: RowOptions = { ...withGuest(), fails: 'InvalidArgument: etcdserver: invalid auth management' };
const withRole = withGuest((users) => users.asRoot(Auth.UserGrantRole, roleOfGuest));
const withGrant = withGuest((users) => users.asRoot(Auth.RoleGrantPermission, readKey));
const longName = { name: 'n'.repeat(70_000) };
const needsRoot: RowOptions = {
  fails: 'FailedPrecondition: etcdserver: user name not found',
  unlogged: ['nobody', 'forger', 'reader', 'writer', 'editor', 'other'],
};
const self = ({ caller }: Context) => ({ name: caller, password });
const selfAsRoot = ({ caller }: Context) => ({ user: caller, role: 'root' });
const disablesAuth: RowOptions = { after: (users) => users.enableAuth() };
const revokesToken: RowOptions = { after: (users) => users.logIn('root') };
const login = { name: 'reader', password };
const wrongLogin = { name: 'root', password: 'wrong' };
const loginFails: RowOptions = {
  fails: 'InvalidArgument: etcdserver: authentication failed, invalid user ID or password',
};

// biome-ignore format: Each row of the table stays on one line.
export const table: readonly Row[] = [
  //   nob frg rea wri edi oth fmr root
  row('-   -   yes -   yes -   -   yes', Range, 'of a key', { key }),
  row('-   -   yes -   yes -   -   yes', Range, 'that is serializable', serializable),
  row('-   -   yes -   yes -   -   yes', Range, 'that only counts', { ...prefix, countOnly: true }),
  row('-   -   yes -   yes -   -   yes', Range, 'of the prefix', prefix),
  row('-   -   -   -   -   -   -   yes', Range, 'past the prefix', pastPrefix),
  row('-   -   -   -   -   -   -   yes', Range, 'of the key before the prefix', keys('app.')),
  row('-   -   -   -   -   -   -   yes', Range, 'of the key at the end of the prefix', keys('app0')),
  row('-   -   -   -   -   -   -   yes', Range, 'from a key on', fromKey),
  row('-   -   -   -   -   yes -   yes', Range, 'from x on', keys('x', '\0')),
  row('-   -   yes -   yes -   -   yes', Range, 'that is empty', keys('app/b', 'app/b')),
  row('-   -   yes -   yes -   -   yes', Range, 'that is inverted', keys('app/c', 'app/b')),
  row('-   -   -   -   -   -   -   yes', Range, 'of all keys', keys('\0', '\0')),
  row('-   -   yes -   yes -   -   yes', Range, 'of the single key', { key: singleKey }),
  row('-   -   -   -   -   -   -   yes', Range, 'of a longer key than the single key', keys('single\0')),
  row('-   -   -   -   -   yes -   yes', Range, 'of another key', { key: otherKey }),
  row('-   -   yes -   yes -   -   yes', RangeStream, 'of the prefix', prefix),
  row('-   -   -   -   -   -   -   yes', RangeStream, 'past the prefix', pastPrefix),
  row('-   -   -   yes yes -   -   yes', Put, 'of a key', { key }),
  row('-   -   -   yes yes -   -   yes', Put, 'of a long value', longPut, needsUser),
  row('-   -   -   yes yes -   -   yes', Put, 'that keeps the value', { key, ignoreValue: true }, withKey),
  row('-   -   -   -   yes -   -   yes', Put, 'with prev_kv', prevKv),
  row('-   -   -   -   -   -   -   yes', Put, 'of the single key', { key: singleKey }),
  row('-   -   -   -   -   yes -   yes', Put, 'of another key', { key: otherKey }),
  row('-   -   -   yes yes -   -   yes', Put, 'with a lease of the prefix', { key, lease }, appLease),
  row('-   -   -   -   -   -   -   yes', Put, 'with a lease of both users', { key, lease }, mixedLease),
  row('-   -   -   yes yes -   -   yes', DeleteRange, 'of a key', { key }, withKey),
  row('-   -   -   yes yes -   -   yes', DeleteRange, 'of the prefix', prefix, withKey),
  row('-   -   -   -   yes -   -   yes', DeleteRange, 'with prev_kv', { ...prefix, prevKv: true }),
  row('-   -   -   -   -   -   -   yes', DeleteRange, 'past the prefix', pastPrefix, withKey),
  row('-   -   -   -   -   -   -   yes', DeleteRange, 'from a key on', fromKey, withKey),
  row('-   -   -   -   -   -   -   yes', Compact, '', compaction, withKey),

  //   nob frg rea wri edi oth fmr root
  row('yes -   yes yes yes yes yes yes', Txn, 'that is empty'),
  row('-   -   yes -   yes -   -   yes', Txn, 'that compares', ifExists({ key })),
  row('-   -   -   -   -   -   -   yes', Txn, 'that compares past the prefix', ifExists(pastPrefix)),
  row('-   -   yes -   yes -   -   yes', Txn, 'that reads', txn(get(prefix))),
  row('-   -   yes -   yes -   -   yes', Txn, 'that is serializable', txn(get(serializable))),
  row('-   -   -   -   -   -   -   yes', Txn, 'that reads past the prefix', txn(get(pastPrefix))),
  row('-   -   yes -   yes -   -   yes', Txn, 'that would read', orElse(get({ key }))),
  row('-   -   -   yes yes -   -   yes', Txn, 'that puts', txn(put({ key }))),
  row('-   -   -   yes yes -   -   yes', Txn, 'with a long value', txn(put(longPut)), needsUser),
  row('-   -   -   yes yes -   -   yes', Txn, 'that would put', orElse(put({ key }))),
  row('-   -   -   -   yes -   -   yes', Txn, 'that puts with prev_kv', txn(put(prevKv))),
  row('-   -   -   yes yes -   -   yes', Txn, 'that deletes', txn(remove(prefix)), withKey),
  row('-   -   -   -   yes -   -   yes', Txn, 'that deletes with prev_kv', txn(remove(prevKv))),
  row('-   -   -   -   -   -   -   yes', Txn, 'that deletes past the prefix', txn(remove(pastPrefix))),
  row('-   -   -   -   yes -   -   yes', Txn, 'that compares and puts', comparedPut),
  row('-   -   -   -   yes -   -   yes', Txn, 'that puts and reads', txn(put({ key }), get({ key }))),
  row('-   -   -   -   -   -   -   yes', Txn, 'that puts keys of both users', putsOfBoth),
  row('-   -   -   yes yes -   -   yes', Txn, 'with a lease of the prefix', leasedPut, appLease),
  row('-   -   -   -   -   -   -   yes', Txn, 'with leases of both users', putsWithLeases, twoLeases),
  row('-   -   -   -   -   -   -   yes', Txn, 'with one lease for both users', sameLease, emptyLease),
  row('-   -   yes -   yes -   -   yes', Txn, 'with a nested compare', txn(nested(ifExists({ key })))),
  row('-   -   yes -   yes -   -   yes', Txn, 'with a nested read', txn(nested(txn(get({ key }))))),
  row('-   -   -   yes yes -   -   yes', Txn, 'with a nested put', txn(nested(txn(put({ key }))))),
  row('-   -   -   yes yes -   -   yes', Txn, 'with a nested delete that never runs', unusedDelete),
  row('-   -   -   yes yes -   -   yes', Txn, 'with a put, nested twice', deepPut),

  //   nob frg rea wri edi oth fmr root
  row('-   -   yes -   yes -   -   yes', Watch, 'of a key', watch({ key })),
  row('-   -   yes -   yes -   -   yes', Watch, 'of the prefix', watch(prefix)),
  row('-   -   -   -   -   -   -   yes', Watch, 'past the prefix', watch(pastPrefix)),
  row('-   -   -   -   -   -   -   yes', Watch, 'from a key on', watch(fromKey)),
  row('-   -   -   -   -   yes -   yes', Watch, 'from x on', watch(keys('x', '\0'))),
  row('-   -   -   -   -   yes -   yes', Watch, 'of another key', watch({ key: otherKey })),

  //   nob frg rea wri edi oth fmr root
  row('-   -   yes yes yes yes yes yes', LeaseGrant, '', { ttl: 3600 }, noLease),
  row('-   -   yes yes yes yes yes yes', LeaseRevoke, 'without keys', { id }, emptyLease),
  row('-   -   -   yes yes -   -   yes', LeaseRevoke, 'with keys of the prefix', { id }, appLease),
  row('-   -   -   -   -   -   -   yes', LeaseRevoke, 'with keys of both users', { id }, mixedLease),
  row('-   -   yes yes yes yes yes yes', LeaseKeepAlive, 'without keys', { id }, emptyLease),
  row('-   -   -   yes yes -   -   yes', LeaseKeepAlive, 'with keys of the prefix', { id }, appLease),
  row('-   -   -   -   -   -   -   yes', LeaseKeepAlive, 'with keys of both users', { id }, mixedLease),
  row('-   -   yes yes yes yes yes yes', LeaseTimeToLive, 'that lists no keys', { id }, appLease),
  row('-   -   yes yes yes yes yes yes', LeaseTimeToLive, 'without keys', listKeys, emptyLease),
  row('-   -   yes -   yes -   -   yes', LeaseTimeToLive, 'with keys of the prefix', listKeys, appLease),
  row('-   -   -   -   -   -   -   yes', LeaseTimeToLive, 'with keys of both users', listKeys, gapLease),
  row('-   -   yes yes yes yes yes yes', LeaseLeases, 'without leases', {}, noLease),
  row('-   -   yes -   yes -   -   yes', LeaseLeases, 'with keys of the prefix', {}, appLease),
  row('-   -   -   -   -   -   -   yes', LeaseLeases, 'with leases of both users', {}, twoLeases),

  //   nob frg rea wri edi oth fmr root
  row('-   -   -   -   yes -   -   yes', Lock, '', queue, emptyLease),
  row('-   -   -   -   yes -   -   yes', Lock, 'that the lease holds', queue, withLeader),
  row('-   -   -   yes yes -   -   yes', Unlock, '', { key: queueKey }, withLeader),
  row('-   -   -   -   yes -   -   yes', Campaign, '', queue, emptyLease),
  row('-   -   -   -   yes -   -   yes', Proclaim, '', asLeader, withLeader),
  row('-   -   -   -   yes -   -   yes', Resign, '', asLeader, withLeader),
  row('-   -   yes -   yes -   -   yes', Leader, '', { name: queue.name }, withLeader),
  row('-   -   yes -   yes -   -   yes', Observe, '', { name: queue.name }, withLeader),

  //   nob frg rea wri edi oth fmr root
  row('-   -   yes yes yes yes yes yes', MemberList),
  row('-   -   yes yes yes yes yes yes', MemberList, 'that is linearizable', { linearizable: true }),
  row('-   -   -   -   -   -   -   yes', MemberAdd, '', ownUrls, urlsExist),
  row('-   -   -   -   -   -   -   yes', MemberRemove, '', { id: 1n }, noMember),
  row('-   -   -   -   -   -   -   yes', MemberUpdate, '', newUrls, noMember),
  row('-   -   -   -   -   -   -   yes', MemberPromote, '', { id: 1n }, noMember),
  row('-   -   yes yes yes yes yes yes', Status),
  row('-   -   yes yes yes yes yes yes', Alarm, 'that lists', { action: GET }),
  row('-   -   -   -   -   -   -   yes', Alarm, 'that raises', raiseNoSpace, raisesAlarm),
  row('-   -   -   -   -   -   -   yes', Alarm, 'that raises no type', { action: ACTIVATE }),
  row('-   -   -   -   -   -   -   yes', Alarm, 'that clears', clearNoSpace),
  row('-   -   -   -   -   -   -   yes', Defragment),
  row('-   -   -   -   -   -   -   yes', Hash),
  row('-   -   -   -   -   -   -   yes', HashKV),
  row('-   -   -   -   -   -   -   yes', Snapshot),
  row('-   -   -   -   -   -   -   yes', MoveLeader, '', ({ memberId }) => ({ targetId: memberId })),
  row('-   -   -   -   -   -   -   yes', Downgrade, '', { version: 'none' }, noVersion),
  row('-   -   -   -   -   -   -   yes', loadMethods.Report),
  row('-   -   -   -   -   -   -   yes', loadMethods.Sizes),
  row('yes yes yes yes yes yes yes yes', Health.Check),
  row('yes yes yes yes yes yes yes yes', Health.List),
  row('yes yes yes yes yes yes yes yes', Health.Watch),

  //   nob frg rea wri edi oth fmr root
  row('yes yes yes yes yes yes yes yes', Auth.Authenticate, '', login),
  row('yes yes yes yes yes yes yes yes', Auth.Authenticate, 'that fails', wrongLogin, loginFails),
  row('yes -   yes yes yes yes yes yes', Auth.AuthStatus),
  row('-   -   -   -   -   -   -   yes', Auth.AuthEnable),
  row('-   -   -   -   -   -   -   yes', Auth.AuthDisable, '', {}, disablesAuth),
  row('-   -   -   -   -   -   -   yes', Auth.UserAdd, '', guestLogin, withoutGuest),
  row('-   -   -   -   -   -   -   yes', Auth.UserGet, 'of a guest', guest, withGuest()),
  row('-   -   yes yes yes yes yes yes', Auth.UserGet, 'of the caller', self),
  row('-   -   -   -   -   -   -   yes', Auth.UserGet, 'of a long name', longName, needsRoot),
  row('-   -   -   -   -   -   -   yes', Auth.UserList),
  row('-   -   -   -   -   -   -   yes', Auth.UserDelete, '', guest, withGuest()),
  row('-   -   -   -   -   -   -   yes', Auth.UserChangePassword, 'of a guest', guestLogin, withGuest()),
  row('-   -   -   -   -   -   -   yes', Auth.UserChangePassword, 'of the caller', self, revokesToken),
  row('-   -   -   -   -   -   -   yes', Auth.UserGrantRole, 'to a guest', roleOfGuest, withGuest()),
  row('-   -   -   -   -   -   -   yes', Auth.UserGrantRole, 'to the caller', selfAsRoot),
  row('-   -   -   -   -   -   -   yes', Auth.UserRevokeRole, '', { ...guest, ...guestRole }, withRole),
  row('-   -   -   -   -   -   -   yes', Auth.RoleAdd, '', guest, withoutGuest),
  row('-   -   yes -   yes -   -   yes', Auth.RoleGet, 'of the role of the reader', { role: 'read' }),
  row('-   -   -   -   -   -   -   yes', Auth.RoleGet, 'of the role root', { role: 'root' }),
  row('-   -   -   -   -   -   -   yes', Auth.RoleList),
  row('-   -   -   -   -   -   -   yes', Auth.RoleDelete, '', guestRole, withGuest()),
  row('-   -   -   -   -   -   -   yes', Auth.RoleGrantPermission, '', readKey, withGuest()),
  row('-   -   -   -   -   -   -   yes', Auth.RoleGrantPermission, 'without a key', noKey, badGrant),
  row('-   -   -   -   -   -   -   yes', Auth.RoleGrantPermission, 'of an empty range', noRange, badGrant),
  row('-   -   -   -   -   -   -   yes', Auth.RoleRevokePermission, '', { ...guestRole, key }, withGrant),
];
