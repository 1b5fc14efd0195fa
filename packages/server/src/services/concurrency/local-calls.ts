import { etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { CodedError, type SliceScheduler } from '@quorate/base';
import {
  type Call,
  type Cancellation,
  GrpcStatusError,
  type LocalCallOptions,
  type LocalClient,
  type LocalStream,
} from '@quorate/transport';
import type { WriteWindow } from './write-window.ts';

/**
 * These headers describe the served call and not the caller. With `hasleader`, an outage would end the watch of a
 * waiter.
 */
const callHeaders = /^(?:content-type|te|user-agent|hasleader|grpc-.*)$/;

/** A call takes about this time, most of it after its start. */
const callMs = 0.125;

/** Calls the services of this process's member on behalf of the client whose call is served. */
export class LocalCalls {
  private readonly client: LocalClient;
  /** Thousands of waiters can arrive, wake up or leave at the same time. */
  private readonly slices: SliceScheduler;
  /** The client's call, metadata and certificate. */
  private readonly caller: LocalCallOptions & { readonly parent: Call };
  private readonly window: WriteWindow | undefined;

  /** @param window limits the transactions of a waiter */
  constructor(client: LocalClient, slices: SliceScheduler, served: Call, window?: WriteWindow) {
    this.window = window;
    this.slices = slices;
    this.client = client;
    const metadata = served.metadata.entries().filter(([name]) => !callHeaders.test(name));
    this.caller = { metadata, peer: served.peer, parent: served };
  }

  /** Makes a unary call. @throws GrpcStatusError (as a rejection) */
  call<Q extends object, A extends object>(
    method: Method<Q, A>,
    request: Init<Q>,
    cancellation?: Cancellation,
  ): Promise<A> {
    const { window, caller } = this;
    const send = () => this.send(method, request, cancellation);
    if (window === undefined || method.path !== services.KV.methods.Txn.path) return send();
    return window.run(() => (caller.parent.cancelled ? Promise.reject(cancelledError()) : send()), caller.peer);
  }

  /** Resolves when the event loop has time for one more step of a call. */
  async takeTurn(): Promise<void> {
    const { slices } = this;
    const charge = () => slices.charge('request', callMs);
    if (slices.hasTime('request')) charge();
    else await slices.run(charge, 'request', { owner: this.caller.peer });
  }

  private async send<Q extends object, A extends object>(
    method: Method<Q, A>,
    request: Init<Q>,
    cancellation?: Cancellation,
  ): Promise<A> {
    await this.takeTurn();
    const bytes = method.request.encode(method.request.create(request));
    const options = { ...this.caller, ...(cancellation === undefined ? {} : { cancellation }) };
    return method.response.decode(await this.client.unary(method.path, bytes, options));
  }

  read(request: Init<etcdserverpb.RangeRequest>, cancellation?: Cancellation): Promise<etcdserverpb.RangeResponse> {
    return this.call(services.KV.methods.Range, request, cancellation);
  }

  /**
   * Watches until the callback returns false. Rejects if the caller cancels, or the watch fails without a compaction.
   */
  watch(
    request: Init<etcdserverpb.WatchCreateRequest>,
    cancellation: Cancellation,
    onResponse: (response: etcdserverpb.WatchResponse, watch: Pick<LocalStream, 'pause' | 'resume'>) => boolean,
  ): Promise<void> {
    const stream = this.client.stream(services.Watch.methods.Watch.path, this.caller);
    return new Promise((resolve, reject) => {
      let isFinished = false;
      let removeCancelListener = () => {};
      const finish = (settle: () => void) => {
        if (isFinished) return;
        isFinished = true;
        removeCancelListener();
        stream.cancel();
        settle();
      };
      stream.onEnd((status) => finish(() => reject(new GrpcStatusError(status.code, status.message))));
      stream.onMessage((bytes) => {
        if (isFinished) return;
        try {
          const response = etcdserverpb.WatchResponse.decode(bytes.slice());
          if (response.canceled && response.compactRevision === 0) throw new Error(response.cancelReason);
          if (!onResponse(response, stream)) finish(resolve);
        } catch (error) {
          finish(() => reject(error));
        }
      });
      const createRequest = etcdserverpb.WatchCreateRequest.create(request);
      stream.write(etcdserverpb.WatchRequest.encode(etcdserverpb.WatchRequest.create({ createRequest })));
      removeCancelListener = cancellation.onCancel(() => finish(() => reject(cancelledError())));
    });
  }
}

/** The error of an operation whose caller has cancelled. No client receives it. */
export function cancelledError(): Error {
  return new CodedError('concurrency/cancelled', 'context canceled');
}
