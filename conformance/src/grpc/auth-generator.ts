import { RandomChoices } from '../support/random-choices.ts';
import type { GeneratedCall } from './generator.ts';
import { bytes as b, range } from './requests.ts';
import type { Message } from './services.ts';

export const USERS = ['u1', 'u2', 'u3', 'u4'] as const;
export const ROLES = ['r1', 'r2', 'r3', 'root'] as const;
export const LEASES = ['11', '12', '13'] as const;
const OPEN = '\0';

const grant = (name: string, permType: number, key: string, end: string): GeneratedCall => ({
  method: 'Auth.RoleGrantPermission',
  request: { name, perm: range(key, end, { permType }) },
});

const firstGrants = [
  ['r1', 2, 'a', 'c'],
  ['r1', 0, 'c', 'e'],
  ['r2', 1, 'b', 'f'],
  ['r3', 2, 'd', OPEN],
] as const;

/** Creates the users, roles and keys of the generator. Authentication stays disabled. */
export const authSetUp: readonly GeneratedCall[] = [
  { method: 'Auth.UserAdd', request: { name: 'root', password: 'rootpw' } },
  { method: 'Auth.RoleAdd', request: { name: 'root' } },
  { method: 'Auth.UserGrantRole', request: { user: 'root', role: 'root' } },
  ...USERS.map((name) => ({ method: 'Auth.UserAdd', request: { name, password: 'pw' } })),
  ...ROLES.slice(0, 3).map((name) => ({ method: 'Auth.RoleAdd', request: { name } })),
  ...USERS.slice(0, 3).map((user, index) => ({
    method: 'Auth.UserGrantRole',
    request: { user, role: ROLES[index] },
  })),
  ...firstGrants.map(([role, type, key, end]) => grant(role, type, key, end)),
  ...['a', 'b', 'c', 'd', 'e', 'f'].map((key) => ({
    method: 'KV.Put',
    request: { key: b(key), value: b('first') },
  })),
];

/** Draws changes of users and roles, and requests that the permissions of these roles permit only in part. */
export class AuthGenerator extends RandomChoices {
  /** The number that the values of puts contain. */
  step = 0;
  /** A role keeps one type for each range, because Quorate refuses a change of the type that etcd half ignores. */
  private readonly types = new Map<string, number>(
    firstGrants.map(([role, type, key, end]) => [`${role} ${key} ${end}`, type]),
  );

  interval(): { key: Buffer; range_end: Buffer } {
    const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
    const key = this.chance(2) ? '' : this.pick(keys);
    const form = this.below(10);
    const end = form < 4 ? '' : form < 8 ? this.pick([...keys, 'g']) : form < 9 ? OPEN : `${key}\0`;
    return { key: b(key), range_end: b(end) };
  }

  drawAdministration(): GeneratedCall {
    const user = this.chance(5) ? 'root' : this.pick(USERS);
    const role = this.pick(ROLES);
    switch (this.below(14)) {
      case 0:
        return {
          method: 'Auth.UserAdd',
          request: { name: user, password: 'pw', options: { no_password: this.chance(20) } },
        };
      case 1:
        return { method: 'Auth.UserDelete', request: { name: user } };
      case 2:
        return {
          method: 'Auth.UserChangePassword',
          request: { name: user, password: user === 'root' ? 'rootpw' : 'pw' },
        };
      case 3:
      case 4:
        return {
          method: 'Auth.UserGrantRole',
          request: { user, role: this.chance(85) ? this.pick(ROLES.slice(0, 3)) : role },
        };
      case 5:
        return { method: 'Auth.UserRevokeRole', request: { name: user, role } };
      case 6:
        return { method: 'Auth.RoleAdd', request: { name: role } };
      case 7:
        return this.chance(40)
          ? { method: 'Auth.RoleDelete', request: { role } }
          : { method: 'Auth.RoleGet', request: { role } };
      case 8:
        return { method: 'Auth.RoleRevokePermission', request: { role, ...this.interval() } };
      case 9:
        return { method: 'Auth.UserGet', request: { name: user } };
      case 10:
        return { method: this.pick(['Auth.UserList', 'Auth.RoleList', 'Auth.AuthStatus']), request: {} };
      default: {
        const [drawn, keys] = [this.below(3), this.interval()];
        const name = `${role} ${keys.key} ${keys.range_end}`;
        const permType = this.types.get(name) ?? drawn;
        this.types.set(name, permType);
        return { method: 'Auth.RoleGrantPermission', request: { name: role, perm: { permType, ...keys } } };
      }
    }
  }

  private operation(): Message {
    const form = this.below(4);
    if (form === 0) return { request_range: this.interval() };
    if (form === 1) return { request_delete_range: { ...this.interval(), prev_kv: this.chance(40) } };
    if (form === 2) {
      return { request_txn: { success: [{ request_range: this.interval() }], failure: [{ request_put: this.put() }] } };
    }
    return { request_put: this.put() };
  }

  private put(): Message {
    return {
      key: this.interval().key,
      value: b(`v${this.step}`),
      prev_kv: this.chance(30),
      lease: this.chance(20) ? this.pick(LEASES) : '0',
    };
  }

  drawRequest(): GeneratedCall {
    const form = this.below(100);
    if (form < 30) return { method: 'KV.Range', request: { ...this.interval(), serializable: this.chance(40) } };
    if (form < 48) return { method: 'KV.Put', request: this.put() };
    if (form < 58) {
      return { method: 'KV.DeleteRange', request: { ...this.interval(), prev_kv: this.chance(40) } };
    }
    if (form < 78) {
      const compare = this.chance(50) ? [{ ...this.interval(), target: 0, version: 0, result: 3 }] : [];
      return { method: 'KV.Txn', request: { compare, success: [this.operation()], failure: [this.operation()] } };
    }
    const lease = { ID: this.pick(LEASES) };
    if (form < 82) return { method: 'Lease.LeaseGrant', request: { ...lease, TTL: 1000 * Number(lease.ID) } };
    if (form < 84) return { method: 'Lease.LeaseRevoke', request: lease };
    if (form < 88) {
      return { method: 'Lease.LeaseTimeToLive', request: { ...lease, keys: true }, masked: ['TTL', 'keys'] };
    }
    if (form < 90) return { method: 'Lease.LeaseLeases', request: {} };
    if (form < 92) return { method: 'Cluster.MemberList', request: {}, masked: ['members'] };
    if (form < 94) return { method: 'Maintenance.HashKV', request: {} };
    if (form < 95) return { method: 'Maintenance.Defragment', request: {} };
    if (form < 96) return { method: 'Maintenance.Alarm', request: { action: this.below(1) } };
    if (form < 97) return { method: 'Cluster.MemberRemove', request: { ID: 4711 } };
    if (form < 98) return { method: 'KV.Compact', request: { revision: 1 } };
    if (form < 99) return { method: 'Maintenance.Downgrade', request: { action: 0, version: '3.5' } };
    return { method: 'Maintenance.MoveLeader', request: { targetID: 4711 } };
  }
}
