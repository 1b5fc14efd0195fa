import { services } from '@quorate/api';
import { concatBytes, equalBytes } from '@quorate/base';
import { steadyClock } from '@quorate/simulated-io';
import { GrpcStatus } from '@quorate/transport';
import { ClientStream } from '../clients/client-stream.ts';
import { type Login, RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { SavedSnapshot } from './check-snapshot.ts';
import { readDatabase } from './database-content.ts';

const timeoutMs = 20_000;
/** The time after which a slow reader pauses. */
const readBeforePauseMs = 2;
const digestBytes = 32;
const sectorBytes = 512;

/** The complete content of a stream that succeeded. */
interface Received {
  readonly chunks: readonly Uint8Array[];
  readonly revisionMax: number;
}

/** Saves snapshots as administrators do, and checks every complete one. */
export class SnapshotSaver {
  readonly snapshots: SavedSnapshot[] = [];
  private readonly cluster: SimulatedCluster;
  private readonly rpc: RpcClient;

  constructor(cluster: SimulatedCluster, login: Login | undefined) {
    this.cluster = cluster;
    this.rpc = new RpcClient('saver', cluster.network, login);
  }

  /** Saves a snapshot of a member. The reader pauses in between. Like etcdctl it discards an incomplete snapshot. */
  async save(node: SimulatedNode, pauseMs: number): Promise<void> {
    const { cluster } = this;
    const member = `${node.name}.${node.processNumber}`;
    // The revision is unknown when another process starts meanwhile.
    const revisionMin = node.member?.revision() ?? 0;
    const processNumber = node.processNumber;
    const isCorrupted = cluster.corruptedNodes.has(node);
    const received = await this.receive(node, pauseMs);
    // A snapshot contains the corruption of its disk.
    if (typeof received === 'string' || isCorrupted || cluster.corruptedNodes.has(node)) {
      cluster.trace.add('admin', `snapshot of ${member}: ${typeof received === 'string' ? received : 'corrupted'}`);
      return;
    }
    const bytes = concatBytes(received.chunks);
    const checksumProblem = this.checksumError(bytes);
    if (checksumProblem !== undefined) return this.reportViolation(member, checksumProblem);
    try {
      const database = bytes.subarray(0, bytes.length - digestBytes);
      const content = await readDatabase(steadyClock(cluster.scheduler), database);
      const isSameProcess = node.processNumber === processNumber;
      const { revisionMax } = received;
      this.snapshots.push({ member, bytes, revisionMin: isSameProcess ? revisionMin : 0, revisionMax, content });
      cluster.trace.add('admin', `snapshot of ${member}: ${bytes.length} bytes, revision ${content.revision}`);
    } catch (error) {
      this.reportViolation(
        member,
        `cannot be read: ${error instanceof Error ? (error.stack ?? error.message) : error}`,
      );
    }
  }

  private reportViolation(member: string, text: string): void {
    this.cluster.violations.push({ checker: 'snapshot', text: `of ${member}: ${text}` });
  }

  /** Checks the file as `etcdutl snapshot restore` does: database pages, followed by their SHA-256 checksum. */
  private checksumError(bytes: Uint8Array): string | undefined {
    if (bytes.length % sectorBytes !== digestBytes) return `has ${bytes.length} bytes, and so no checksum`;
    const digest = this.cluster.deps.sha256();
    digest.update(bytes.subarray(0, bytes.length - digestBytes));
    const isRight = equalBytes(digest.finish(), bytes.subarray(bytes.length - digestBytes));
    return isRight ? undefined : 'has a wrong checksum';
  }

  /** Returns the content of a stream that succeeds, otherwise the error. */
  private async receive(node: SimulatedNode, pauseMs: number): Promise<Received | string> {
    const { rpc, cluster } = this;
    const { network, scheduler } = cluster;
    const token = await rpc.tokenAt(node);
    if (token === undefined && rpc.login !== undefined) return 'no token';
    const chunks: Uint8Array[] = [];
    let revisionMax = Number.POSITIVE_INFINITY;
    let remaining = Number.POSITIVE_INFINITY;
    return new Promise((resolve) => {
      const timer = scheduler.after(timeoutMs, () => {
        stream.cancel();
        resolve('timed out');
      });
      const handlers = {
        message: ({ blob, remainingBytes }: { readonly blob: Uint8Array; readonly remainingBytes: number }) => {
          if (chunks.length === 0) revisionMax = node.member?.revision() ?? revisionMax;
          // Every response must contain the announced bytes. The count excludes the checksum.
          if (remainingBytes > 0 && remainingBytes + blob.length > remaining)
            this.reportViolation(node.name, `${remainingBytes} bytes remain, after ${remaining}`);
          remaining = remainingBytes;
          chunks.push(blob.slice());
        },
        end: (code: number, text: string) => {
          timer.cancel();
          if (code !== GrpcStatus.ok) rpc.forgetToken(node);
          resolve(code === GrpcStatus.ok ? { chunks, revisionMax } : `${code} ${text}`);
        },
      };
      const stream = new ClientStream(network, rpc.name, node, services.Maintenance.methods.Snapshot, handlers, token);
      if (pauseMs > 0) scheduler.after(readBeforePauseMs, () => stream.pauseReading(pauseMs));
    });
  }
}
