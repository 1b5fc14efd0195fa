export { fetchPeerHash, type PeerHashResponse } from './client/fetch-peer-hash.ts';
export { makePeerClient } from './client/http-peer-client.ts';
export { decodeMessage, encodeMessage } from './codec/message-codec.ts';
export { entryBytesMax } from './codec/message-stream-codec.ts';
export { type Admission, gatedHandler, identifyingDialer, type PeerSender } from './instance-gate.ts';
export { MemberGate } from './member-gate.ts';
export type {
  PeerClient,
  PeerHash,
  PeerLease,
  PeerLeaseResult,
  PeerPromotion,
  PeerVersion,
} from './peer-client.ts';
export type {
  HandlerResponse,
  PeerDialer,
  PeerExchange,
  PeerHandler,
  PeerRequest,
  PeerResponse,
  PeerStreamEvents,
} from './peer-http.ts';
export {
  type AutopilotHandler,
  type CopyGate,
  type InstanceSource,
  isMisdirected,
  type MemberPeerSource,
  type OutgoingSnapshot,
  type PeerSource,
  type PeerTransport,
  type RaftPeerSource,
  type WaitingPeerSource,
} from './peer-source.ts';
export {
  type ListeningPeerTransport,
  makePeerTransport,
  type PeerTransportDeps,
  type PeerTransportOptions,
} from './peer-transport.ts';
export { storeErrorText } from './protocol/error-text.ts';
export { makeWaitingHandler } from './routes/json-routes.ts';
