import { authpb, etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { exponential, pick } from '@quorate/simulated-io';
import type { ClientDeps } from '../clients/client-deps.ts';
import { recordedCall } from '../clients/recorded-call.ts';
import type { CallRecord } from '../history/history.ts';

const pauseMs = 60;
const timeoutMs = 2_000;
/** No other client depends on these users and roles. */
const users = ['u0', 'u1'];
const roles = ['r0', 'r1'];
const keys = ['p/0', 'p/1'];

const { Auth, Lease, Maintenance } = services;
const { READ, WRITE, READWRITE } = authpb.PermissionType;

/** Reads the status, alarms and leases, and reads and changes users and roles, while the faults occur. */
export class AdminClient {
  private readonly deps: ClientDeps<CallRecord>;

  constructor(deps: ClientDeps<CallRecord>) {
    this.deps = deps;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random, network } = this.deps;
    while (!isOver()) {
      // The order lets most calls succeed. After a failed call, the later calls meet missing or existing names.
      for (const call of this.drawCalls()) {
        if (isOver()) return;
        await network.scheduler.delay(exponential(random, pauseMs));
        await call();
      }
    }
  }

  private drawCalls(): (() => Promise<unknown>)[] {
    const { random } = this.deps;
    const [user, role, key] = [pick(random, users), pick(random, roles), utf8ToBytes(pick(random, keys))];
    const perm = authpb.Permission.create({ key, permType: pick(random, [READ, WRITE, READWRITE]) });
    const version = pick(random, ['3.6', '3.6', '3.5']);
    const reads = [
      this.callOf(Auth.methods.UserGet, { name: user }),
      this.callOf(Auth.methods.RoleGet, { role }),
      this.callOf(Auth.methods.UserList, {}),
      this.callOf(Auth.methods.RoleList, {}),
      this.callOf(Auth.methods.AuthStatus, {}),
    ];
    return [
      this.callOf(Auth.methods.UserAdd, { name: user, password: user }),
      this.callOf(Auth.methods.RoleAdd, { name: role }),
      this.callOf(Auth.methods.UserGrantRole, { user, role }),
      this.callOf(Auth.methods.RoleGrantPermission, { name: role, perm }),
      ...reads,
      this.callOf(Auth.methods.UserRevokeRole, { name: user, role: pick(random, [role, ...roles]) }),
      this.callOf(Auth.methods.RoleRevokePermission, { role, key }),
      this.callOf(Auth.methods.RoleDelete, { role: pick(random, [role, ...roles]) }),
      this.callOf(Auth.methods.UserDelete, { name: pick(random, [user, ...users]) }),
      pick(random, reads),
      this.callOf(Maintenance.methods.Status, {}),
      this.callOf(Maintenance.methods.Alarm, { action: etcdserverpb.AlarmAction.GET }),
      this.callOf(Maintenance.methods.Downgrade, { action: etcdserverpb.DowngradeAction.VALIDATE, version }),
      this.callOf(Lease.methods.LeaseLeases, {}),
    ];
  }

  private callOf<Request extends object, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
  ): () => Promise<unknown> {
    return () => recordedCall(this.deps, method, method.request.create(request), { timeoutMs });
  }
}
