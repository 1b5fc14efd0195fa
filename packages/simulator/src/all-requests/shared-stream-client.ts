import { etcdserverpb, services } from '@quorate/api';
import { nextBelow } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import { ClientStream } from '../clients/client-stream.ts';
import { drawWatchRequest, type WatchClientDeps } from '../clients/watch-client.ts';
import type { WatchRecord } from '../history/history.ts';

const pauseMs = 50;
/** The mean times for which a stream is open, and for which the client does not read. */
const streamMs = 500;
const slowMs = 100;
/** A watch starts at most this number of revisions in the past. */
const backlogMax = 40;

const { WatchCancelRequest, WatchRequest } = etcdserverpb;

/**
 * Opens several watches of past revisions on one stream, reads slowly, and cancels one of the watches. The responses of
 * one watch fill the stream while the member has a response for another watch.
 */
export class SharedStreamClient {
  private readonly deps: WatchClientDeps;
  private readonly number: number;
  private revision = 0;

  constructor(deps: WatchClientDeps, number: number) {
    this.deps = deps;
    this.number = number;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random, network } = this.deps;
    while (!isOver()) {
      await network.scheduler.delay(exponential(random, pauseMs));
      await this.useStream();
    }
  }

  private async useStream(): Promise<void> {
    const { rpc, random, nodes, network, nextId, record } = this.deps;
    const { scheduler, trace } = network;
    const node = pick(random, nodes);
    const token = await rpc.tokenAt(node);
    const received = new Map<number, WatchRecord['responses'][number][]>();
    let canceledId: number | undefined;
    const message = (response: etcdserverpb.WatchResponse): void => {
      const { watchId, header, events, created, canceled } = response;
      trace.add(rpc.name, `watch ${watchId} revision ${header?.revision} events ${events.length}`);
      this.revision = Math.max(this.revision, header?.revision ?? 0);
      if (created && canceled) rpc.forgetToken(node);
      const responses = received.get(watchId);
      // A member also confirms the cancellation of a watch that a compaction has ended.
      const isConfirmation = canceled && watchId === canceledId && responses?.at(-1)?.message.canceled === true;
      if (!isConfirmation) responses?.push({ atMs: scheduler.nowMs, message: response });
      if (chance(random, 0.2)) stream.pauseReading(exponential(random, slowMs));
    };
    const handlers = { message, end: () => rpc.forgetToken(node) };
    const stream = new ClientStream(network, rpc.name, node, services.Watch.methods.Watch, handlers, token);
    const count = 2 + nextBelow(random, 3);
    for (let watchId = 1; watchId <= count; watchId++) {
      const startRevision = Math.max(1, this.revision - nextBelow(random, backlogMax));
      const request = { ...drawWatchRequest(random, startRevision), watchId };
      const responses: WatchRecord['responses'][number][] = [];
      received.set(watchId, responses);
      const invokedMs = scheduler.nowMs;
      record({ id: nextId(), client: this.number, member: node.name, request, responses, invokedMs, completeTo: 0 });
      stream.send(WatchRequest.create({ createRequest: request }));
    }
    await scheduler.delay(exponential(random, streamMs / 2));
    canceledId = 1 + nextBelow(random, count);
    stream.send(WatchRequest.create({ cancelRequest: WatchCancelRequest.create({ watchId: canceledId }) }));
    await scheduler.delay(exponential(random, streamMs / 2));
    stream.cancel();
  }
}
