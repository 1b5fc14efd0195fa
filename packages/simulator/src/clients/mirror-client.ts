import { etcdserverpb, mvccpb, services } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import type { MirrorView } from '../history/history.ts';
import { keyPrefix, keyPrefixEnd } from '../key-space.ts';
import type { ClientDeps } from './client-deps.ts';
import { ClientStream } from './client-stream.ts';

const timeoutMs = 3_000;
const retryMs = 100;
/** The mean time between two progress requests. */
const progressMs = 300;
/** The mean time after which the client lists all keys again. */
const relistMs = 5_000;

const { RangeRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest } = etcdserverpb;

/**
 * Keeps a copy of all keys as a Kubernetes control plane does: it lists them, watches from the revision of the list,
 * and lists again when that revision is compacted. After every response the copy equals the state of a revision.
 */
export class MirrorClient {
  private readonly deps: ClientDeps<MirrorView>;
  private readonly number: number;
  /** Maps a key to the revision of its last change. */
  private copy = new Map<string, number>();
  private isOver: () => boolean = () => false;

  constructor(deps: ClientDeps<MirrorView>, number: number) {
    this.deps = deps;
    this.number = number;
  }

  async run(isOver: () => boolean): Promise<void> {
    this.isOver = isOver;
    const { random, network } = this.deps;
    while (!isOver()) {
      const revision = await this.list();
      if (revision !== undefined) await this.follow(revision);
      await network.scheduler.delay(exponential(random, retryMs));
    }
  }

  /** @returns the revision of the list; undefined when the request failed */
  private async list(): Promise<number | undefined> {
    const { rpc, random, nodes } = this.deps;
    const request = RangeRequest.create({ key: keyPrefix, rangeEnd: keyPrefixEnd, serializable: chance(random, 0.5) });
    const outcome = await rpc.call(pick(random, nodes), services.KV.methods.Range, request, { timeoutMs });
    if (outcome.kind !== 'ok') return undefined;
    const { header, kvs } = outcome.response;
    this.copy = new Map(kvs.map(({ key, modRevision }) => [latin1FromBytes(key), modRevision]));
    const revision = header?.revision ?? 0;
    this.recordView(revision);
    return revision;
  }

  /** Follows the changes for a while, over several streams when one ends, until the watch is cancelled. */
  private async follow(listed: number): Promise<void> {
    const { network, random } = this.deps;
    const untilMs = network.scheduler.nowMs + exponential(random, relistMs);
    let revision: number | undefined = listed;
    while (revision !== undefined && !this.isOver() && network.scheduler.nowMs < untilMs) {
      revision = await this.watch(revision, untilMs);
      await network.scheduler.delay(exponential(random, retryMs));
    }
  }

  /** @returns the revision of the copy when the stream ends; undefined when the client cannot resume from there */
  private async watch(from: number, untilMs: number): Promise<number | undefined> {
    const { rpc, network, random, nodes } = this.deps;
    const { scheduler } = network;
    const node = pick(random, nodes);
    const token = await rpc.tokenAt(node);
    return new Promise((resolve) => {
      let revision = from;
      const finish = (result: number | undefined) => {
        stream.cancel();
        isOpen = false;
        resolve(result);
      };
      let isOpen = true;
      const handlers = {
        message: (message: etcdserverpb.WatchResponse) => {
          if (!isOpen) return;
          revision = Math.max(revision, this.applyResponse(message));
          if (message.canceled) finish(undefined);
        },
        end: () => {
          rpc.forgetToken(node);
          if (isOpen) finish(revision);
        },
      };
      const stream = new ClientStream(network, rpc.name, node, services.Watch.methods.Watch, handlers, token);
      const request = { key: keyPrefix, rangeEnd: keyPrefixEnd, startRevision: from + 1, progressNotify: true };
      stream.send(WatchRequest.create({ createRequest: WatchCreateRequest.create(request) }));
      const scheduleProgressRequest = () => {
        scheduler.after(exponential(random, progressMs), () => {
          if (!isOpen) return;
          if (this.isOver() || scheduler.nowMs >= untilMs) {
            finish(revision);
            return;
          }
          stream.send(WatchRequest.create({ progressRequest: WatchProgressRequest.create({}) }));
          scheduleProgressRequest();
        });
      };
      scheduleProgressRequest();
    });
  }

  /** @returns the revision of the copy after the response */
  private applyResponse({ header, created, canceled, events }: etcdserverpb.WatchResponse): number {
    if (created || canceled) return 0;
    let revision = 0;
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const key = latin1FromBytes(kv.key);
      if (type === mvccpb.EventType.DELETE) this.copy.delete(key);
      else this.copy.set(key, kv.modRevision);
      revision = kv.modRevision;
    }
    if (events.length === 0) revision = header?.revision ?? 0;
    this.recordView(revision);
    return revision;
  }

  private recordView(revision: number): void {
    this.deps.record({ client: this.number, revision, keys: new Map(this.copy) });
  }
}
