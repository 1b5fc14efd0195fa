// Messages of the hot paths, of typical size.
import { type Codec, etcdserverpb, type Init, mvccpb, raftpb } from '../../packages/api/src/index.ts';

const utf8 = (text: string) => new TextEncoder().encode(text);
const filled = (size: number, byte: number) => new Uint8Array(size).fill(byte);

function keyValue(i: number) {
  return mvccpb.KeyValue.create({
    key: utf8(`/registry/pods/default/pod-${String(i).padStart(6, '0')}`),
    createRevision: 1000 + i,
    modRevision: 5_000_000 + i,
    version: 7,
    value: filled(128, i),
    lease: i % 10 === 0 ? 7587880943712345678n : 0n,
  });
}

const header = etcdserverpb.ResponseHeader.create({
  clusterId: 0xcdf818194e3a8c32n,
  memberId: 0x8e9e05c52164694dn,
  revision: 5_000_100,
  raftTerm: 12,
});
const put = etcdserverpb.PutRequest.create({ key: utf8('/registry/pods/default/pod-000001'), value: filled(256, 1) });

interface Case {
  readonly title: string;
  readonly ours: Codec<unknown>;
  readonly message: unknown;
  readonly raw: Codec<unknown> | undefined;
}

const benchmarkCase = <Message>(
  title: string,
  ours: Codec<Message>,
  fields: Init<Message>,
  raw?: Codec<unknown>,
): Case => ({
  title,
  ours,
  message: ours.create(fields),
  raw,
});

export const cases = [
  benchmarkCase('PutRequest', etcdserverpb.PutRequest, put),
  benchmarkCase(
    'RangeResponse, 100 keys',
    etcdserverpb.RangeResponse,
    { header, kvs: Array.from({ length: 100 }, (_, i) => keyValue(i)), count: 100 },
    etcdserverpb.RangeResponseRaw,
  ),
  benchmarkCase(
    'WatchResponse, 10 events',
    etcdserverpb.WatchResponse,
    { header, watchId: 3, events: Array.from({ length: 10 }, (_, i) => mvccpb.Event.create({ kv: keyValue(i) })) },
    etcdserverpb.WatchResponseRaw,
  ),
  benchmarkCase(
    'InternalRaftRequest, put',
    etcdserverpb.InternalRaftRequest,
    { header: etcdserverpb.RequestHeader.create({ id: 0x7587880943712345n, username: 'root', authRevision: 5 }), put },
    etcdserverpb.InternalRaftRequestRaw,
  ),
  benchmarkCase('raftpb.Entry', raftpb.Entry, {
    term: 12,
    index: 5_000_100,
    data: filled(300, 2),
  }),
];
