import type { Counter } from '@quorate/base';
import type { Compress, Decompress } from '../grpc/compression.ts';
import type { Metadata } from '../grpc/metadata.ts';
import { defaultHttp2Limits, type Http2Limits } from '../http2/limits.ts';
import type { GrpcType, HandlerWrapper, MeterFactory } from './calls.ts';
import { type SharedMemoryLimits, unlimitedMemory } from './shared-memory.ts';

/**
 * The keepalive options of a server. Times are in milliseconds; `Infinity` means never. The defaults are those of
 * etcd's flags.
 */
export interface ServerKeepalive {
  /** The server sends a ping when it has read nothing for this time (grpc-keepalive-interval). */
  readonly intervalMs: number;
  /**
   * The time in which the client must respond to a ping. After it the server closes the connection
   * (grpc-keepalive-timeout).
   */
  readonly timeoutMs: number;
  /**
   * The minimum time between two pings of a client (grpc-keepalive-min-time). The third early ping in a row ends the
   * connection. With 0 any interval is allowed.
   */
  readonly minTimeMs: number;
  /** Allows pings at this rate without an active call. Otherwise a client without calls may ping once in two hours. */
  readonly permitWithoutStream: boolean;
}

/** The data of a unary call that has ended, with or without an error. */
export interface UnaryStats {
  readonly path: string;
  /** The address of the client. */
  readonly address: string;
  /** The wall-clock time in milliseconds at which the request arrived. */
  readonly startedWallMs: number;
  readonly tookMs: number;
  readonly requestBytes: number;
  /** 0 if the call has failed. */
  readonly responseBytes: number;
}

/** Receives the unary calls that took longer than `ms`. */
export interface SlowUnary {
  readonly ms: number;
  answered(stats: UnaryStats): void;
}

/** Receives the duration and the status of each call of a method when it has ended. */
export type CallObserver = (tookMs: number, code: number) => void;

export interface GrpcServerOptions {
  readonly limits: Http2Limits;
  readonly keepalive: ServerKeepalive;
  /** `write` returns false if more bytes than this are queued on the stream. */
  readonly streamHighWaterBytes: number;
  /**
   * The bytes that are queued on the stream calls of all connections together. Above it, every connection behaves as
   * above `limits.streamBytesMax`.
   */
  readonly allStreamBytesMax: number;
  /** Limits the long requests of all connections that are incomplete or have no response yet. */
  readonly requestMemory: SharedMemoryLimits;
  /** Limits the unary responses of all connections that are unfinished or not sent yet. */
  readonly responseMemory: SharedMemoryLimits;
  /**
   * The estimated memory of the open calls of all connections. Above it, a connection that has many calls gets
   * REFUSED_STREAM.
   */
  readonly allCallBytesMax: number;
  /** Decompresses gzip requests. Without it, gzip is an unsupported encoding. */
  readonly gunzip: Decompress | null;
  /** Compresses the responses to gzip requests. Without it they are sent uncompressed. */
  readonly gzip: Compress | null;
  readonly slowUnary: SlowUnary | null;
  /** Wraps every handler. */
  readonly wrapper: HandlerWrapper | null;
  /** Returns the observer for the calls of a method, or null if there is none. It is called once per method. */
  readonly observe: ((path: string, type: GrpcType) => CallObserver | null) | null;
  /** Does the same for the meters of the calls. */
  readonly meter: ((path: string, type: GrpcType) => MeterFactory | null) | null;
  /** Returns the counter for calls with these headers. It is called once for all calls with the same headers. */
  readonly counterOf: ((metadata: Metadata, isStream: boolean) => Counter) | null;
}

export const defaultGrpcServerOptions: GrpcServerOptions = {
  limits: defaultHttp2Limits,
  keepalive: { intervalMs: 7_200_000, timeoutMs: 20_000, minTimeMs: 5000, permitWithoutStream: false },
  streamHighWaterBytes: 256 * 1024,
  allStreamBytesMax: 64 * 1024 * 1024,
  requestMemory: unlimitedMemory,
  responseMemory: unlimitedMemory,
  allCallBytesMax: Number.POSITIVE_INFINITY,
  gunzip: null,
  gzip: null,
  slowUnary: null,
  wrapper: null,
  observe: null,
  meter: null,
  counterOf: null,
};

/** The settings that a caller passes. Missing ones have their defaults. */
export interface GrpcServerSettings {
  readonly limits?: Partial<Http2Limits>;
  readonly keepalive?: Partial<ServerKeepalive>;
  readonly streamHighWaterBytes?: number;
  readonly allStreamBytesMax?: number;
  readonly requestMemory?: SharedMemoryLimits;
  readonly responseMemory?: SharedMemoryLimits;
  readonly allCallBytesMax?: number;
  readonly gunzip?: Decompress;
  readonly gzip?: Compress;
  readonly slowUnary?: SlowUnary;
  readonly wrapper?: HandlerWrapper;
  readonly observe?: (path: string, type: GrpcType) => CallObserver | null;
  readonly meter?: (path: string, type: GrpcType) => MeterFactory | null;
  readonly counterOf?: (metadata: Metadata, isStream: boolean) => Counter;
}

export function completeServerOptions(settings: GrpcServerSettings): GrpcServerOptions {
  const defaults = defaultGrpcServerOptions;
  return {
    limits: { ...defaults.limits, ...settings.limits },
    keepalive: { ...defaults.keepalive, ...settings.keepalive },
    streamHighWaterBytes: settings.streamHighWaterBytes ?? defaults.streamHighWaterBytes,
    allStreamBytesMax: settings.allStreamBytesMax ?? defaults.allStreamBytesMax,
    requestMemory: settings.requestMemory ?? defaults.requestMemory,
    responseMemory: settings.responseMemory ?? defaults.responseMemory,
    allCallBytesMax: settings.allCallBytesMax ?? defaults.allCallBytesMax,
    gunzip: settings.gunzip ?? defaults.gunzip,
    gzip: settings.gzip ?? defaults.gzip,
    slowUnary: settings.slowUnary ?? defaults.slowUnary,
    wrapper: settings.wrapper ?? defaults.wrapper,
    observe: settings.observe ?? defaults.observe,
    meter: settings.meter ?? defaults.meter,
    counterOf: settings.counterOf ?? defaults.counterOf,
  };
}
