import type { services } from '@quorate/api';

type Services = typeof services;

/** Names the checkers that judge the results of a method, or gives the reason why no client calls the method. */
export type RequestKind = { readonly checkers: readonly string[] } | { readonly omittedBecause: string };

const by = (...checkers: string[]): RequestKind => ({ checkers });
const keyValue = by('responses', 'real-time', 'linearizability');
const calls = by('calls');
const administration = by('administration');
const membership = by('agreement', 'administration');

/** Lists every method of the API. A test checks that a run receives a response from each method with a checker. */
export const requestKinds: {
  readonly [Service in keyof Services]: Readonly<Record<keyof Services[Service]['methods'], RequestKind>>;
} = {
  KV: {
    Range: keyValue,
    RangeStream: keyValue,
    Put: keyValue,
    DeleteRange: keyValue,
    Txn: keyValue,
    Compact: by('responses', 'real-time'),
  },
  Watch: { Watch: by('watch', 'mirror') },
  Lease: {
    LeaseGrant: by('leases'),
    LeaseRevoke: by('leases'),
    LeaseKeepAlive: by('leases'),
    LeaseTimeToLive: by('leases'),
    LeaseLeases: calls,
  },
  Cluster: {
    MemberAdd: membership,
    MemberRemove: membership,
    MemberUpdate: administration,
    MemberList: administration,
    MemberPromote: membership,
  },
  Maintenance: {
    Alarm: by('calls', 'alarms'),
    Status: calls,
    // The response is empty, and the keys must stay the same.
    Defragment: by('responses', 'state'),
    Hash: {
      omittedBecause:
        'The hash covers all buckets of one database at no defined revision. The model has no buckets, and two correct members may differ.',
    },
    HashKV: by('state'),
    Snapshot: by('snapshot'),
    MoveLeader: administration,
    // The client only validates a downgrade, because the simulator has no older program that could take over.
    Downgrade: calls,
  },
  Auth: {
    AuthEnable: by('permissions'),
    AuthDisable: administration,
    AuthStatus: calls,
    Authenticate: by('permissions'),
    UserAdd: calls,
    UserGet: calls,
    UserList: calls,
    UserDelete: calls,
    UserChangePassword: by('permissions'),
    UserGrantRole: calls,
    UserRevokeRole: calls,
    RoleAdd: calls,
    RoleGet: calls,
    RoleList: calls,
    RoleDelete: calls,
    RoleGrantPermission: calls,
    RoleRevokePermission: calls,
  },
  Lock: { Lock: by('calls', 'exclusion'), Unlock: calls },
  Election: {
    Campaign: by('calls', 'exclusion'),
    Proclaim: by('calls', 'exclusion'),
    Leader: calls,
    Observe: calls,
    Resign: calls,
  },
  // The administrator repeats these calls until they report that the member serves.
  Health: { Check: by('liveness'), List: by('liveness'), Watch: by('liveness') },
};
