export { type Disk, MemoryDisk } from '@quorate/base';
export type {
  MemberPeerSource,
  OutgoingSnapshot,
  PeerClient,
  PeerDialer,
  PeerHandler,
  PeerSource,
  PeerTransport,
  RaftPeerSource,
} from '@quorate/rafthttp';
export {
  type ListeningPeerTransport,
  makePeerClient,
  makePeerTransport,
  type PeerTransportDeps,
  type PeerTransportOptions,
} from '@quorate/rafthttp';
export {
  listenPeers,
  NodePeerDialer,
  type NodePeerDialerOptions,
  type PeerListener,
  type PeerListenOptions,
} from '@quorate/rafthttp/node';
export { MetricsRegistry } from '@quorate/telemetry';
export { createLogger, type LoggerOptions, type ProgramLogger } from '@quorate/telemetry/node';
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
export { guardServer, problemOfPair, readSystemAuthorities, TlsMaterial, withSelfSigned } from '@quorate/tls/node';
export {
  addEnvironment,
  advertiseMissing,
  deprecationWarnings,
  type Environment,
  etcdVersion,
  type FileSource,
  helpText,
  type MemberConfig,
  makeConfig,
  nearestName,
  parseArguments,
  quorateVersion,
  type RawSettings,
  raiseRaftTimeouts,
  readLogConfig,
  type SettingNote,
  settingsFromFile,
  shownArguments,
  UsageError,
  type UsageErrorData,
  usageText,
} from './config/index.ts';
export { makeProfilePages, type ProfilePages } from './start/profile-pages.ts';
export type { QuorateOptions, QuorateWorkerOptions } from './start/quorate-options.ts';
export { srvResolver } from './start/srv-resolver.ts';
export { type RunningMember, type StartOptions, type StopOptions, startMember } from './start/start-member.ts';
export { startQuorate } from './start/start-quorate.ts';
export type { EmbeddedMember } from './start/with-clients.ts';
