export { type Disk, MemoryDisk } from '@quorate/base';
/** @internal */
export {
  type ListeningPeerTransport,
  type MemberPeerSource,
  makePeerClient,
  makePeerTransport,
  type OutgoingSnapshot,
  type PeerClient,
  type PeerDialer,
  type PeerHandler,
  type PeerSource,
  type PeerTransport,
  type PeerTransportDeps,
  type PeerTransportOptions,
  type RaftPeerSource,
} from '@quorate/rafthttp';
/** @internal */
export {
  listenPeers,
  NodePeerDialer,
  type NodePeerDialerOptions,
  type PeerListener,
  type PeerListenOptions,
} from '@quorate/rafthttp/node';
export { MetricsRegistry } from '@quorate/telemetry';
export { createLogger, type LoggerOptions, type ProgramLogger } from '@quorate/telemetry/node';
/** @internal */
export {
  canonicalAddress,
  durationProblem,
  endpointAddress,
  endpointProblem,
  formatDuration,
  goBooleans,
  parseDurationMs,
  readGoInteger,
} from '@quorate/text-formats';
export { noTls, type TlsSettings } from '@quorate/tls';
/** @internal */
export { guardServer, problemOfPair, readSystemAuthorities, TlsMaterial, withSelfSigned } from '@quorate/tls/node';
export {
  addEnvironment,
  type Environment,
  etcdVersion,
  type FileSource,
  type MemberConfig,
  makeConfig,
  parseArguments,
  quorateVersion,
  type RawSettings,
  readLogConfig,
  type SettingNote,
  settingsFromFile,
  UsageError,
  type UsageErrorData,
} from './config/index.ts';
/** @internal */
export { makeProfilePages, type ProfilePages } from './start/profile-pages.ts';
export type { QuorateOptions, QuorateWorkerOptions } from './start/quorate-options.ts';
/** @internal */
export { srvResolver } from './start/srv-resolver.ts';
export { type RunningMember, type StartOptions, type StopOptions, startMember } from './start/start-member.ts';
export { startQuorate } from './start/start-quorate.ts';
export type { EmbeddedMember } from './start/with-clients.ts';

// The module `quorate/config` documents these helpers of the command line.

/** @internal */
export {
  advertiseMissing,
  deprecationWarnings,
  helpText,
  nearestName,
  raiseRaftTimeouts,
  shownArguments,
  usageText,
} from './config/index.ts';
