import type { Clock, Logger, Random, Reason } from '@quorate/base';
import type { Decompress } from '../grpc/compression.ts';
import type { ByteStream } from '../http2/byte-stream.ts';
import { defaultHttp2Limits, type Http2Limits } from '../http2/limits.ts';

/**
 * Opens one connection and calls exactly one of the two callbacks, once. With TLS, the connection has negotiated h2 by
 * then. It may pass a function to `onStarted`, with which the client cancels the attempt.
 */
export type Connect = (
  onConnected: (stream: ByteStream) => void,
  onFailed: (reason: string, kind?: Reason) => void,
  onStarted?: (cancel: () => void) => void,
) => void;

/** Is notified of the state of a client's connection. */
export interface ConnectionObserver {
  /** The server's SETTINGS have arrived, so calls can start. */
  onReady(): void;
  /** The connection accepts no more calls, or an attempt to connect has failed. */
  onLost(reason: string, kind?: Reason): void;
}

export interface GrpcClientDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Varies the delays between the attempts to connect. */
  readonly random: Random;
  readonly connect: Connect;
  readonly observer?: ConnectionObserver;
}

export interface GrpcClientOptions {
  readonly limits: Http2Limits;
  /** The `:authority` of every call. */
  readonly authority: string;
  /** The `:scheme` of every call. */
  readonly scheme: 'http' | 'https';
  readonly userAgent: string;
  /** The delay in milliseconds after the first failed attempt to connect. Each further failure increases it by half. */
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
  /** The time after which an attempt to connect fails. */
  readonly connectTimeoutMs: number;
  /** The client pings the server when it has read nothing for this time. `Infinity` disables these pings. */
  readonly keepaliveMs: number;
  /** The time in which the server must respond to a ping. After it the client closes the connection. */
  readonly keepaliveTimeoutMs: number;
  /** Also sends pings while no call is active. */
  readonly keepaliveWithoutStream: boolean;
  /** The number of calls that may wait for a connection or a free stream. Further calls fail with status 8. */
  readonly waitingCallsMax: number;
  /** `write` returns false if more bytes than this are queued on the stream. */
  readonly streamHighWaterBytes: number;
  /** Decompresses gzip responses. Without it, a compressed response fails the call. */
  readonly gunzip: Decompress | null;
}

/** The settings that a caller passes. Missing ones have their defaults. */
export type GrpcClientSettings = Partial<Omit<GrpcClientOptions, 'limits'>> & {
  readonly authority: string;
  readonly limits?: Partial<Http2Limits>;
};

export const defaultClientLimits: Http2Limits = {
  ...defaultHttp2Limits,
  messageBytesMax: 0x7fff_ffff,
  // The client receives only what it has requested.
  receivedBytesMax: Number.POSITIVE_INFINITY,
  unfinishedBytesMax: Number.POSITIVE_INFINITY,
  connectionWindowBytes: 4 * 1024 * 1024,
  streamWindowBytes: 1024 * 1024,
  outputBytesMax: 1024 * 1024,
  // Go's servers send PINGs together with data, to measure the bandwidth. The client's own requests determine how many.
  pingsMax: Number.POSITIVE_INFINITY,
};

export function completeClientOptions(settings: GrpcClientSettings): GrpcClientOptions {
  return {
    scheme: 'http',
    userAgent: 'grpc-node-quorate/0.1.0',
    backoffMinMs: 100,
    backoffMaxMs: 5000,
    connectTimeoutMs: 10_000,
    keepaliveMs: Number.POSITIVE_INFINITY,
    keepaliveTimeoutMs: 20_000,
    keepaliveWithoutStream: false,
    waitingCallsMax: 100_000,
    streamHighWaterBytes: 256 * 1024,
    gunzip: null,
    ...settings,
    limits: { ...defaultClientLimits, ...settings.limits },
  };
}

/**
 * Pairs of name and value; the values of `-bin` names are base64. The client caches the encoded headers for as long as
 * it gets the same array.
 */
export type RequestMetadata = readonly (readonly [string, string])[];

export interface CallOptions {
  /**
   * The time until the call must end, which includes the time that it waits for a connection. By default there is no
   * timeout.
   */
  readonly timeoutMs?: number;
  readonly metadata?: RequestMetadata;
  /** Keeps the call waiting when an attempt to connect fails. By default the call then fails with status 14. */
  readonly waitForReady?: boolean;
  /** A limit for the responses of this call, below that of the connection. */
  readonly messageBytesMax?: number | undefined;
}
