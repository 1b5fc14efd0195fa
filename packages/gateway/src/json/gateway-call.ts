import type { AnyMethod } from '@quorate/api';
import type { LimitName, SliceScheduler } from '@quorate/base';
import type { Cancellation, GrpcStatusError, LocalClient, Peer } from '@quorate/transport';

/** The gateway makes this gRPC call for a request. */
export interface GatewayCall {
  readonly method: AnyMethod;
  readonly client: LocalClient;
  readonly slices: SliceScheduler;
  readonly metadata: readonly (readonly [string, string])[];
  /** It is `localPeer`, unless the call runs as the user of the client's certificate. */
  readonly peer: Peer;
  /** It is Infinity if there is no deadline. */
  readonly timeoutMs: number;
  /** The JSON text of one request message may have this size. */
  readonly jsonBytesMax: number;
  readonly jsonValuesMax: number;
  /** The bodies of shared messages that a stream has counted in its budget. */
  readonly countedBodies: WeakSet<Uint8Array>;
  /** It is cancelled when the client leaves before the end of the response. */
  readonly closed: Cancellation;
  /** Resolves with an error unless the caller may send long requests. */
  checkCaller(): Promise<GrpcStatusError | undefined>;
  /** Runs `parse` when the earlier long texts of all calls are parsed, so that the copies of only one are in memory. */
  afterLongTexts<Result>(parse: () => Promise<Result>): Promise<Result>;
  reportRefusal(limit: LimitName): void;
}
