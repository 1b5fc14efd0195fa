export {
  type CallOptions,
  type Connect,
  type ConnectionObserver,
  completeClientOptions,
  defaultClientLimits,
  type GrpcClientDeps,
  type GrpcClientOptions,
  type GrpcClientSettings,
  type RequestMetadata,
} from './client/client-options.ts';
export { GrpcClient } from './client/grpc-client.ts';
export type { ClientStream, StreamStatus } from './client/stream-client-call.ts';
export type { UnaryCallback } from './client/unary-client-call.ts';
export type { Compress, Decompress, DecompressFailure } from './grpc/compression.ts';
export { emptyMetadata, Metadata } from './grpc/metadata.ts';
export { GrpcStatus, GrpcStatusError, grpcStatusNames } from './grpc/status.ts';
export type { Unprocessed } from './grpc/unprocessed.ts';
export { createGrpcServer, type GrpcServer, type GrpcServerDeps } from './grpc-server.ts';
export type { HeaderField } from './hpack/header-field.ts';
export { HpackDecoder } from './hpack/hpack-decoder.ts';
export {
  type HeadProblem,
  headProblem,
  originTarget,
  type RequestHead,
} from './http1/request-head.ts';
export type { ByteStream, ByteStreamHandler, Peer, PeerCertificate } from './http2/byte-stream.ts';
export { clientPrefaceText, Http2Code } from './http2/constants.ts';
export { defaultHttp2Limits, type Http2Limits } from './http2/limits.ts';
export { sentMessageBytesMax } from './http2/stream-sender.ts';
export { Cancellation } from './local/cancellation.ts';
export { localPeer } from './local/local-call.ts';
export type { LocalCallOptions, LocalClient, LocalUnaryOptions } from './local/local-client.ts';
export { metadataOf } from './local/local-client.ts';
export type { LocalStream } from './local/local-stream-call.ts';
export type { SharedMessage } from './local/message-pipe.ts';
export { type CallBudget, whenAvailable, whenCapacity } from './server/call-budget.ts';
export type {
  Call,
  CallMeter,
  GrpcType,
  HandlerWrapper,
  MeterFactory,
  StreamCall,
  StreamHandler,
  UnaryCall,
  UnaryHandler,
} from './server/calls.ts';
export type { HttpFallback, HttpRequest, HttpResponse } from './server/http-fallback.ts';
export { metered } from './server/metered.ts';
export { type CallEnd, ObservedStreamCall, ObservedUnaryCall } from './server/observed-call.ts';
export {
  type CallObserver,
  defaultGrpcServerOptions,
  type GrpcServerOptions,
  type GrpcServerSettings,
  type ServerKeepalive,
  type SlowUnary,
  type UnaryStats,
} from './server/server-options.ts';
export type { MemoryAccount, SharedMemory, SharedMemoryLimits } from './server/shared-memory.ts';
export { corsHeaders, corsOriginsOf, isCorsItem } from './web/origins.ts';
export { type PageRequest, type PageRules, pageRefusal } from './web/page-refusal.ts';
