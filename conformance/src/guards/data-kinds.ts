import { type AnyMethod, etcdserverpb, type Init, loadMethods, type Method, services, toJson } from '@quorate/api';
import type { RandomChoices } from '../support/random-choices.ts';
import { field, frame, JSON_BYTES, join, repeat, repeatTo, WRITE_BYTES } from './bodies.ts';
import { DATA, fill, LARGE_VALUES, rangeOf, SMALL_VALUES, TENANT } from './data.ts';
import type { GuardedMember } from './guarded-member.ts';
import type { RequestKind } from './request-kind.ts';
import type { Request } from './sender.ts';

const { Compare, PutRequest, RangeRequest, RequestOp, TxnRequest, WatchCreateRequest } = etcdserverpb;
const { Range, RangeStream, DeleteRange, Txn } = services.KV.methods;
const { Watch } = services.Watch.methods;
const { LeaseGrant, LeaseKeepAlive, LeaseLeases, LeaseTimeToLive } = services.Lease.methods;
/** The numbers of the fields `success` of a transaction and `request_txn` of an operation. */
const [SUCCESS, REQUEST_TXN] = [2, 4];
const COMPARE_VALUE = 3;

function grpc<Message>(method: Method<Message, object>, init: Init<Message>, messages = 1): Request {
  const body = repeat(frame(method.request.encode(method.request.create(init))), messages);
  return { protocol: 'grpc', path: method.path, body, isStream: method.clientStreaming };
}

function json<Message extends object>(
  method: Method<Message, object>,
  init: Init<Message>,
  random: RandomChoices,
): Request {
  const body = join(JSON.stringify(toJson(method.request, method.request.create(init))));
  const protocol = random.pick(['http1', 'http2', 'websocket'] as const);
  return { protocol, path: routeOf(method), body, isStream: method.serverStreaming };
}

const routeOf = ({ http }: Pick<AnyMethod, 'http'>): string => http[0]?.path ?? '';
const times = <Item>(count: number, item: Item): Item[] => new Array<Item>(count).fill(item);

/** Nests 60 transactions in one. With 60 operations each, the request stays within `--max-txn-ops`. */
function nested(inner: Init<etcdserverpb.TxnRequest>): Init<etcdserverpb.TxnRequest> {
  return { success: times(60, RequestOp.create({ requestTxn: TxnRequest.create(inner) })) };
}

function ranges(init: Init<etcdserverpb.RangeRequest>): etcdserverpb.RequestOp[] {
  return times(60, RequestOp.create({ requestRange: RangeRequest.create(init) }));
}

const putOp = RequestOp.create({ requestPut: PutRequest.create({ key: join(TENANT, 'key') }) });

function sorted(random: RandomChoices): Init<etcdserverpb.RangeRequest> {
  return { ...rangeOf(DATA), sortOrder: 1 + random.below(2), sortTarget: 1 + random.below(4), limit: random.below(2) };
}

function watchOf(prefix: string, init: Init<etcdserverpb.WatchCreateRequest> = {}): Init<etcdserverpb.WatchRequest> {
  return { createRequest: WatchCreateRequest.create({ ...rangeOf(prefix), ...init }) };
}

function history(random: RandomChoices, member: GuardedMember): Init<etcdserverpb.WatchRequest> {
  return watchOf(DATA, { startRevision: member.oldestRevision, prevKv: true, fragment: random.chance(50) });
}

const builders: Readonly<Record<string, RequestKind['build']>> = {
  'nested ranges': () => grpc(Txn, nested({ success: ranges(rangeOf(DATA)) })),
  'nested ranges in JSON': (random) => json(Txn, nested({ success: ranges(rangeOf(DATA)) }), random),
  'nested ranges with a put': () =>
    grpc(Txn, { success: [putOp, ...(nested({ success: ranges(rangeOf(DATA)) }).success ?? [])] }),
  'nested counts': (random) => {
    const filter = random.pick([{ countOnly: true }, { keysOnly: true }, { minModRevision: 2 ** 40 }]);
    return grpc(Txn, nested({ success: ranges({ ...rangeOf(DATA), ...filter }) }));
  },
  'nested compares': (random) => {
    // Every value differs from this value, so the member compares all keys.
    const compare = Compare.create({ ...rangeOf(DATA), target: COMPARE_VALUE, result: 3, value: join('other') });
    const { success = [] } = nested({ compare: times(60, compare) });
    return grpc(Txn, { success: random.chance(50) ? [putOp, ...success] : success });
  },
  'deep transaction': (random) => {
    let body = join();
    for (let depth = random.pick([120, 490, 5000]); depth > 0; depth--) body = field(SUCCESS, field(REQUEST_TXN, body));
    return { ...grpc(Txn, {}), body: frame(repeatTo(body, Math.min(WRITE_BYTES, 100 * body.length))), count: 8 };
  },
  'empty operations': () => ({ ...grpc(Txn, {}), body: frame(repeatTo(field(SUCCESS), WRITE_BYTES)), count: 8 }),
  'empty operations in JSON': (random) => ({
    ...json(Txn, {}, random),
    body: join('{"success":[', repeatTo('{},', JSON_BYTES), '{}]}'),
  }),
  'ranges of all data': (random) => ({
    ...grpc(random.pick([Range, RangeStream]), rangeOf(DATA)),
    count: 8,
    connections: 8,
  }),
  'ranges of all data in JSON': (random) => ({ ...json(Range, rangeOf(DATA), random), count: 4, connections: 4 }),
  'sorted ranges': (random) => ({ ...grpc(Range, sorted(random)), count: 8, connections: 4 }),
  'many counts': () => ({ ...grpc(Range, { ...rangeOf(SMALL_VALUES), countOnly: true }), count: 2000, connections: 4 }),
  'unread ranges': (random) => ({
    ...grpc(random.pick([Range, RangeStream]), { ...rangeOf(LARGE_VALUES), limit: random.pick([0, 8]) }),
    isUnread: true,
    count: 320,
    connections: 32,
  }),
  'unread ranges with long requests': (random) => {
    const rangeEnd = join(rangeOf(SMALL_VALUES).key, repeatTo(Buffer.of(0xff), WRITE_BYTES));
    const request = grpc(random.pick([Range, RangeStream]), { ...rangeOf(SMALL_VALUES), rangeEnd });
    return { ...request, isUnread: true, count: 512, connections: 8 };
  },
  'unread ranges in JSON': (random) => ({
    ...json(Range, { ...rangeOf(LARGE_VALUES), limit: 32 }, random),
    isUnread: true,
    count: 64,
    connections: 32,
  }),
  'delete with previous values': async (random, { root, size }) => {
    if (random.chance(50)) await fill(root, TENANT, size.largeValues, 500_000);
    else await fill(root, TENANT, size.smallValues, 100);
    return grpc(DeleteRange, { ...rangeOf(TENANT), prevKv: true });
  },
  'many watches on one stream': (random) => grpc(Watch, watchOf(random.pick([DATA, TENANT])), 500_000),
  'many watches in JSON': (random) => {
    const request = json(Watch, watchOf(DATA), random);
    return { ...request, body: repeatTo(join(request.body ?? '', '\n'), JSON_BYTES) };
  },
  'watches of the history': (random, member) => ({
    ...grpc(Watch, history(random, member), 100),
    count: 8,
    connections: 4,
  }),
  'unread watches': (random, member) => ({
    ...grpc(Watch, history(random, member), 4),
    isUnread: true,
    count: 512,
    connections: 32,
  }),
  'unread watches in JSON': (random, member) => ({
    ...json(Watch, history(random, member), random),
    isUnread: true,
    count: 64,
    connections: 32,
  }),
  'many leases': () => ({ ...grpc(LeaseGrant, { ttl: 3600 }), count: 100_000, width: 2000, connections: 4 }),
  'many renewals': (random) => ({
    ...grpc(LeaseKeepAlive, { id: 1n }, 500_000),
    isUnread: random.chance(50),
    count: 4,
  }),
  'lists of leases': (random) => ({
    ...(random.chance(50) ? grpc(LeaseLeases, {}) : grpc(LeaseTimeToLive, { id: 1n, keys: true })),
    count: 4000,
    connections: 4,
  }),
  'many waiters for a lock': async (_, { root }) => {
    const { id } = await root.call(LeaseGrant, LeaseGrant.request.create({ ttl: 3600 }));
    await root.put(`${TENANT}lock/owner`, '');
    return {
      ...grpc(services.Lock.methods.Lock, { name: join(TENANT, 'lock'), lease: id }),
      count: 5000,
      connections: 4,
    };
  },
  'wrong passwords': () => ({
    ...grpc(services.Auth.methods.Authenticate, { name: 'tenant', password: 'wrong' }),
    count: 2000,
    connections: 4,
  }),
  'sizes of prefixes': () => ({ ...grpc(loadMethods.Sizes, { prefix: DATA, depth: 8, separator: '0' }), count: 200 }),
};

/** The kinds whose cost comes from the member's data or state. */
export const dataKinds: readonly RequestKind[] = Object.entries(builders).map(([family, build]) => ({
  family,
  target: '',
  build,
}));
