import { Http2Code } from '../http2/constants.ts';
import type { Http2Connection } from '../http2/http2-connection.ts';
import type { Http2Stream } from '../http2/http2-stream.ts';
import type { StreamBytes } from '../http2/stream-bytes.ts';
import { ResponseBudget } from './response-budget.ts';
import type { GrpcServerOptions } from './server-options.ts';
import { admissionTo, type MemoryAccount, type SharedMemory } from './shared-memory.ts';

/** The memory that all connections of a server share. */
export interface ServerMemory {
  readonly options: GrpcServerOptions;
  readonly requestMemory: SharedMemory;
  readonly responseMemory: SharedMemory;
  readonly streamBytes: StreamBytes;
}

/** Counts the requests and the responses of a connection in the memory of its server. */
export class ConnectionMemory<C extends Http2Stream & { readonly reservedBytes: number }> {
  /** Limits the responses that the connection buffers, and queues requests above the limit. */
  readonly budget: ResponseBudget;
  private readonly connection: Http2Connection<C>;
  private readonly shared: ServerMemory;
  private readonly requestAccount: MemoryAccount;
  private readonly responseAccount: MemoryAccount;

  constructor(connection: Http2Connection<C>, shared: ServerMemory) {
    this.connection = connection;
    this.shared = shared;
    const { requestMemory, responseMemory } = shared;
    const { clock, limits, peer, receiver, sender } = connection;
    const holder = { address: peer.address, disconnect: () => this.disconnect() };
    const requests = {
      ...holder,
      resume: () => receiver.windows.grantNext(),
      stalledSinceMs: () => receiver.stalledSinceMs(),
    };
    this.requestAccount = requestMemory.open(requests);
    if (Number.isFinite(requestMemory.limits.fullBytes)) receiver.windows.shared = admissionTo(requestMemory, requests);
    this.responseAccount = responseMemory.open({
      ...holder,
      resume: () => this.budget.resumeCalls(),
      stalledSinceMs: () => (sender.queuedBytes > 0 ? sender.progressMs : Number.POSITIVE_INFINITY),
    });
    sender.account = this.responseAccount;
    receiver.account = this.requestAccount;
    this.budget = new ResponseBudget(clock, sender, limits.answerBytesMax, this.responseAccount);
  }

  /**
   * Returns true if the streams of this connection, or of all connections together, have queued so much that slow
   * readers get no more messages.
   */
  get isOverStreamLimit(): boolean {
    return (
      this.connection.sender.streamBytes > this.connection.limits.streamBytesMax ||
      this.shared.streamBytes.queued > this.shared.options.allStreamBytesMax
    );
  }

  /** Returns true if one more request of this size may wait for the budget. */
  canQueueRequest(bytes: number): boolean {
    const { waitingRequestsMax, unfinishedBytesMax } = this.connection.limits;
    return (
      this.budget.waitingCount < waitingRequestsMax &&
      this.connection.receiver.unfinishedBytes + bytes <= unfinishedBytesMax
    );
  }

  /** Returns true if the call may have a whole message of this size in memory, without making others wait. */
  hasRoomFor(call: C, bytes: number): boolean {
    const { responseMemory } = this.shared;
    return (
      responseMemory.bytes + bytes <= responseMemory.limits.waitBytes &&
      this.responseAccount.bytes - call.reservedBytes + bytes <= this.connection.limits.answerBytesMax
    );
  }

  disconnect(): void {
    this.connection.connectionError(Http2Code.enhanceYourCalm, 'the memory for clients is used up');
  }

  close(): void {
    this.connection.receiver.windows.close();
    this.requestAccount.close();
    this.responseAccount.close();
  }
}
