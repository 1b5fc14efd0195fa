export { type Disk, MemoryDisk } from '@quorate/base';
export { MetricsRegistry } from '@quorate/telemetry';
export { createLogger, type LoggerOptions, type ProgramLogger } from '@quorate/telemetry/node';
export { noTls, type TlsSettings } from '@quorate/tls';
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
export type { QuorateOptions, QuorateWorkerOptions } from './start/quorate-options.ts';
export type { OpenedMember } from './start/running-member.ts';
export { type RunningMember, type StartOptions, type StopOptions, startMember } from './start/start-member.ts';
export { startQuorate } from './start/start-quorate.ts';
export type { EmbeddedMember } from './start/with-clients.ts';
