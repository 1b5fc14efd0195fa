export type { Logger } from '@quorate/base';
export type * from './library/api.ts';
export { jsonCodec } from './library/format/json-codec.ts';
export { ReplicaError, type ReplicaErrorCode } from './library/replica-error.ts';
export { recoverReplica, startReplica } from './node/start-replica.ts';
export { structuredCodec } from './node/structured-codec.ts';
