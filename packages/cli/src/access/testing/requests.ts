// These functions build the requests of the table, and the state that a request needs.
import { etcdserverpb, type Init, services, v3electionpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { Context, RowOptions, Step } from './row.ts';

const { Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } = etcdserverpb;
const { LeaseGrant, LeaseLeases, LeaseRevoke } = services.Lease.methods;
const { Put } = services.KV.methods;
const Auth = services.Auth.methods;
type Operation = etcdserverpb.RequestOp;

export const key = utf8ToBytes('app/a');
export const otherKey = utf8ToBytes('other/a');
export const singleKey = utf8ToBytes('single');
export const lease = 1n;
export const otherLease = 2n;
/** A member checks a request with more than 4 KiB before it proposes the request. */
export const longValue = new Uint8Array(5000);

export const keys = (start: string, end = ''): { key: Uint8Array; rangeEnd: Uint8Array } => ({
  key: utf8ToBytes(start),
  rangeEnd: utf8ToBytes(end),
});
export const prefix = keys('app/', 'app0');
export const pastPrefix = keys('app/', 'app0\0');
export const fromKey = keys('app/a', '\0');

export const get = (request: Init<etcdserverpb.RangeRequest>): Operation =>
  RequestOp.create({ requestRange: RangeRequest.create(request) });
export const put = (request: Init<etcdserverpb.PutRequest>): Operation =>
  RequestOp.create({ requestPut: PutRequest.create(request) });
export const remove = (request: Init<etcdserverpb.DeleteRangeRequest>): Operation =>
  RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(request) });
export const nested = (request: Init<etcdserverpb.TxnRequest>): Operation =>
  RequestOp.create({ requestTxn: TxnRequest.create(request) });

export const ifExists = (range: Init<etcdserverpb.Compare>): Init<etcdserverpb.TxnRequest> => ({
  compare: [Compare.create({ ...range, result: etcdserverpb.CompareResult.GREATER, version: 0 })],
});
/** Returns a transaction without compares, which always runs these operations. */
export const txn = (...success: Operation[]): Init<etcdserverpb.TxnRequest> => ({ success });
/** Returns a transaction without compares, which never runs these operations. */
export const orElse = (...failure: Operation[]): Init<etcdserverpb.TxnRequest> => ({ failure });

export const watch = (request: Init<etcdserverpb.WatchCreateRequest>): Init<etcdserverpb.WatchRequest> => ({
  createRequest: etcdserverpb.WatchCreateRequest.create(request),
});

const revokeLeases: Step = async (users) => {
  for (const { id } of (await users.asRoot(LeaseLeases, {})).leases) await users.asRoot(LeaseRevoke, { id });
};

/** Leaves exactly one lease for each list of keys. The ids are 1, 2 and so on. */
export function withLeases(...lists: string[][]): RowOptions {
  const before: Step = async (users) => {
    await revokeLeases(users);
    for (const [index, names] of lists.entries()) {
      const { id } = await users.asRoot(LeaseGrant, { id: BigInt(index + 1), ttl: 3600 });
      for (const name of names) await users.asRoot(Put, { key: utf8ToBytes(name), lease: id });
    }
  };
  return { before };
}

export const withKey: RowOptions = { before: (users) => users.asRoot(Put, { key }) };

/** Locks and elections use the queue `app/queue`. The key of its first entry ends with the id of the lease. */
export const queue = { name: utf8ToBytes('app/queue'), lease };
export const queueKey = utf8ToBytes('app/queue/1');
export const withLeader = withLeases(['app/queue/1']);
export const asLeader = ({ revision }: Context): { leader: v3electionpb.LeaderKey } => ({
  leader: v3electionpb.LeaderKey.create({ ...queue, key: queueKey, rev: revision }),
});

/** Creates the user and the role `guest` anew, and then runs a further step. */
export function withGuest(step?: Step): RowOptions {
  const before: Step = async (users) => {
    await withoutGuest.before(users);
    await users.asRoot(Auth.UserAdd, { name: 'guest', password: 'guest' });
    await users.asRoot(Auth.RoleAdd, { name: 'guest' });
    await step?.(users);
  };
  return { before };
}

export const withoutGuest: { readonly before: Step } = {
  async before(users) {
    const name = 'guest';
    if ((await users.asRoot(Auth.UserList, {})).users.includes(name)) await users.asRoot(Auth.UserDelete, { name });
    if ((await users.asRoot(Auth.RoleList, {})).roles.includes(name))
      await users.asRoot(Auth.RoleDelete, { role: name });
  },
};
