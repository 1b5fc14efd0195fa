import { etcdserverpb, type Method, mvccpb, services } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes, nextBelow } from '@quorate/base';
import { between, chance, pick } from '@quorate/simulated-io';
import { ClientStream } from '../clients/client-stream.ts';
import { RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { SnapshotSaver } from '../restore/snapshot-saver.ts';
import type { DiskCluster } from './disk-cluster.ts';

const keyCount = 16;
const all = Uint8Array.of(0);
const { KV, Maintenance, Watch } = services;

/** Writes, reads and maintains a cluster, and checks each response. */
export class DiskClient {
  readonly saver: SnapshotSaver;
  /** The client calls it with the entry of each acknowledged put. */
  onAcknowledged: (node: SimulatedNode, term: number, index: number) => void = () => {};
  isPaused = false;
  /** The mean time between two calls. */
  thinkMs = 25;
  private readonly disks: DiskCluster;
  private readonly rpc: RpcClient;
  private readonly sent = new Set<string>();
  private acknowledgedRevision = 0;

  constructor(disks: DiskCluster) {
    this.disks = disks;
    this.rpc = new RpcClient('client', disks.cluster.network);
    this.saver = new SnapshotSaver(disks.cluster, undefined);
  }

  async run(): Promise<never> {
    const { cluster, random } = this.disks;
    for (;;) {
      await cluster.scheduler.delay(between(random, 0, 2 * this.thinkMs));
      const node = pick(random, cluster.nodes);
      if (this.isPaused || !node.isServing) continue;
      const draw = nextBelow(random, 100);
      if (draw < 78) await this.put(node);
      else if (draw < 84)
        await this.call(node, KV.methods.DeleteRange, etcdserverpb.DeleteRangeRequest.create({ key: this.key() }));
      else if (draw < 97) await this.read(node);
      else if (draw < 99) await this.compact(node);
      else await this.defragment(node);
    }
  }

  async put(node: SimulatedNode): Promise<boolean> {
    const { disks } = this;
    const key = this.key();
    const value = `${this.sent.size}:`.padEnd(
      pick(disks.random, [10, 10, 200, 200, 200, 700, 700, 5_000]),
      `${this.sent.size}.`,
    );
    this.sent.add(latin1FromBytes(key) + value);
    const { processNumber } = node;
    const response = await this.call(
      node,
      KV.methods.Put,
      etcdserverpb.PutRequest.create({ key, value: latin1ToBytes(value) }),
    );
    if (response?.header === undefined) return false;
    const revision = Number(response.header.revision);
    const isRight = disks.keys.at(latin1FromBytes(key), revision)?.value === value;
    disks.check('values', isRight, `revision ${revision} does not have the put that ${node.name} has acknowledged`);
    this.acknowledgedRevision = Math.max(this.acknowledgedRevision, revision);
    if (node.processNumber === processNumber)
      this.onAcknowledged(node, Number(response.header.raftTerm), disks.keys.indexes.get(revision) ?? 0);
    return true;
  }

  /** Reads all keys, at the newest revision or an older one. */
  async read(node: SimulatedNode, isNewest = chance(this.disks.random, 0.5)): Promise<boolean> {
    const { disks, acknowledgedRevision } = this;
    const { random, keys } = disks;
    const revision = isNewest ? 0 : nextBelow(random, keys.revision + 1);
    const serializable = !isNewest || disks.afterSilentLoss !== undefined;
    const request = etcdserverpb.RangeRequest.create({ key: all, rangeEnd: all, revision, serializable });
    const response = await this.call(node, KV.methods.Range, request);
    if (response?.header === undefined) return false;
    const newest = Number(response.header.revision);
    disks.count('reads');
    disks.check(
      'values',
      keys.matches(response.kvs, revision || newest),
      `${node.name} has wrong keys at revision ${revision || newest}`,
    );
    disks.check(
      'writes',
      serializable || newest >= acknowledgedRevision,
      `${node.name} lacks revision ${acknowledgedRevision}`,
    );
    if (response.kvs.some(({ key, value }) => !this.sent.has(latin1FromBytes(key) + latin1FromBytes(value))))
      disks.violations.push({ checker: 'values', text: `${node.name} has a value that no client has written` });
    return true;
  }

  async compact(node: SimulatedNode): Promise<void> {
    const revision = Math.max(1, this.acknowledgedRevision - 5);
    if (await this.call(node, KV.methods.Compact, etcdserverpb.CompactionRequest.create({ revision })))
      this.disks.count('compactions');
  }

  async defragment(node: SimulatedNode): Promise<void> {
    if (await this.call(node, Maintenance.methods.Defragment, etcdserverpb.DefragmentRequest.create({})))
      this.disks.count('defragmentations');
  }

  async hash(node: SimulatedNode): Promise<void> {
    await this.call(node, Maintenance.methods.HashKV, etcdserverpb.HashKVRequest.create({}));
  }

  /** Reads the last changes. */
  async watch(node: SimulatedNode): Promise<void> {
    const { disks } = this;
    const message = ({ events }: etcdserverpb.WatchResponse) => {
      for (const { type, kv = mvccpb.KeyValue.create({}) } of events) {
        const value = disks.keys.at(latin1FromBytes(kv.key), Number(kv.modRevision))?.value ?? '';
        disks.check(
          'values',
          value === latin1FromBytes(kv.value),
          `${node.name} has sent a wrong event of type ${type}`,
        );
      }
    };
    const stream = new ClientStream(disks.cluster.network, 'client', node, Watch.methods.Watch, { message, end() {} });
    const startRevision = Math.max(1, this.acknowledgedRevision - 20);
    const createRequest = etcdserverpb.WatchCreateRequest.create({
      key: all,
      rangeEnd: all,
      startRevision,
      prevKv: true,
    });
    stream.send(etcdserverpb.WatchRequest.create({ createRequest }));
    await disks.cluster.scheduler.delay(50);
    stream.cancel();
  }

  private key(): Uint8Array {
    return latin1ToBytes(`key ${nextBelow(this.disks.random, keyCount)}`);
  }

  private async call<Request, Response>(
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    const outcome = await this.rpc.call(node, method, request, { timeoutMs: 500 });
    return outcome.kind === 'ok' ? outcome.response : undefined;
  }
}
