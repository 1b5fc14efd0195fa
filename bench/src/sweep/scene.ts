import { type etcdserverpb, prefixRangeEnd, services } from '@quorate/api';
import { CleanupStack, SeededRandom, utf8ToBytes } from '@quorate/base';
import { removeScratchDir, scratchDir, type ToolName } from '@quorate/harness';
import type { Server } from '../servers.ts';
import { repeat, times } from './repeat.ts';
import { puts } from './requests.ts';
import type { Shape } from './shape.ts';
import type { Stage } from './stage.ts';
import type { ToolOptions, ToolRuns } from './tool-runs.ts';
import type { Wire } from './wire.ts';

const putsPerTxnMax = 100;
const txnBytesMax = 1_000_000;
const leaseTtlSeconds = 3600;
const noiseBytes = 1 << 18;

/** One size of one row on one member. All keys and values are printable ASCII. */
export class Scene {
  readonly size: number;
  readonly shape: Shape;
  readonly server: Server;
  /** Reaches the member directly by gRPC. Use it to prepare data. */
  readonly direct: Wire;
  /** The common beginning of all keys. */
  readonly prefix: string;
  /** The range of all keys. */
  readonly range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  /** Closes what a row has opened, when the scene ends. */
  readonly cleanup = new CleanupStack();
  private readonly tools: ToolRuns;
  private readonly random: SeededRandom;
  private readonly noise: string;

  constructor(stage: Stage, { size, shape, seed }: { size: number; shape: Shape; seed: number }) {
    this.size = size;
    this.shape = shape;
    this.server = stage.server;
    this.direct = stage.wires.grpc;
    this.tools = stage.tools;
    this.prefix = `${''.padEnd(shape.keyCommonBytes - 1, '/registry/pods/default')}/`;
    const key = utf8ToBytes(this.prefix);
    this.range = { key, rangeEnd: prefixRangeEnd(key) };
    this.random = new SeededRandom(seed);
    const words = Uint32Array.from({ length: noiseBytes / 4 }, () => this.random.nextUint32());
    this.noise = Buffer.from(words.buffer).toString('base64url');
  }

  /** Different numbers have different keys. The order of the keys is not the order of the numbers. */
  keyText(i: number): string {
    const scattered = String(Math.imul(i, 0x9e3779b1) >>> 0).padStart(10, '0');
    return this.prefix + scattered.padEnd(this.shape.keyOwnBytes, '-pod');
  }

  key(i: number): Uint8Array {
    return utf8ToBytes(this.keyText(i));
  }

  /** Returns another value with each call. */
  valueText(): string {
    const { valueCommonBytes, valueOwnBytes } = this.shape;
    const start = this.random.nextUint32() % noiseBytes;
    return ''.padEnd(valueCommonBytes, 'common ') + ''.padEnd(valueOwnBytes, this.noise.slice(start));
  }

  value(): Uint8Array {
    return utf8ToBytes(this.valueText());
  }

  /** Writes the first `count` keys, as often as the shape says. Returns the last revision. */
  async fill(count: number, { lease = 0n, versions = this.shape.versions } = {}): Promise<number> {
    const putBytes = this.key(0).length + this.value().length;
    const perTxn = Math.max(1, Math.min(putsPerTxnMax, Math.floor(txnBytesMax / putBytes)));
    const write = (txn: number): Promise<etcdserverpb.TxnResponse> => {
      const first = txn * perTxn;
      const batch = times(Math.min(perTxn, count - first), (i) => ({ key: this.key(first + i), value: this.value() }));
      return this.direct.call(services.KV.methods.Txn, { success: puts(batch.map((put) => ({ ...put, lease }))) });
    };
    for (let version = 0; version < versions; version++) await repeat(Math.ceil(count / perTxn), write, 4);
    // A member commits its database before a hash. Otherwise the next operation would pay for that commit.
    await this.direct.call(services.Maintenance.methods.Hash, {});
    return this.revision();
  }

  async revision(): Promise<number> {
    const { header } = await this.direct.call(services.KV.methods.Range, { key: this.range.key });
    return header?.revision ?? 0;
  }

  /** Grants leases that outlast the scene. */
  async grantLeases(count: number): Promise<bigint[]> {
    const ids: bigint[] = [];
    const grant = async () =>
      ids.push((await this.direct.call(services.Lease.methods.LeaseGrant, { ttl: leaseTtlSeconds })).id);
    await repeat(count, grant, 100);
    return ids;
  }

  /** Returns a new directory, which the end of the scene removes. */
  directory(): string {
    return this.cleanup.add(scratchDir('sweep'), removeScratchDir);
  }

  /** Runs etcd's tool if the member is etcd, and otherwise Quorate's tool. Returns its output. */
  runTool(tool: ToolName, args: readonly string[], options?: ToolOptions): Promise<string> {
    return this.tools.run(tool, tool === 'etcdctl' ? [`--endpoints=${this.server.url}`, ...args] : args, options);
  }
}
