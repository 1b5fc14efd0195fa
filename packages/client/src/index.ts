/**
 * A client for every etcd from 3.4 on, and for Quorate. Begin with {@link connect}.
 * @module
 */
// An `export … from` would make the package's bundle load all of `api`.
import { likelyKinship, relateHistories } from '@quorate/api';

export type { Access, AuthCalls, Permission } from './administration/auth.ts';
export type { ClusterCalls, ClusterMember } from './administration/cluster.ts';
export type {
  Alarm,
  AlarmName,
  MaintenanceCalls,
  MemberCallOptions,
  MemberStatus,
} from './administration/maintenance.ts';
export type { Snapshot } from './administration/snapshot.ts';
export type { AtomicResult } from './atomic/atomic-call.ts';
export type { AtomicTransaction } from './atomic/atomic-transaction.ts';
export type { AtomicOptions } from './atomic/run-atomically.ts';
export { type Change, deleteKey, type KeyAction, keepKey, type LeaseSettings } from './atomic/update-key.ts';
export type { CancelSignal } from './cancel-signal.ts';
export { Client, type ClientOptions, type Credentials } from './client.ts';
export type { CallOptions, CallPolicy } from './connection/call-types.ts';
export { callPolicies } from './connection/caller.ts';
export type { AsyncContext, Channel, ClientDeps } from './connection/channel.ts';
export type { ResponseStreamOptions } from './connection/response-stream.ts';
export * from './errors.ts';
export type { Key, KeySelector } from './key-selector.ts';
export type { KeySpace } from './key-space.ts';
export { bytes, type JsonCodec, json, storedJson, text, type ValueCodec } from './keys/codecs.ts';
export { type Condition, compare, type Operator } from './keys/compare.ts';
export type { KeyValue } from './keys/key-value.ts';
export type { KeyName } from './keys/namespace.ts';
export type {
  DeleteResult,
  DeleteSettings,
  PutOptions,
  PutResult,
  PutSettings,
  RangeFilters,
  RangeResult,
} from './keys/operations.ts';
export type { RangeOptions, RangeQuery, ReadOptions } from './keys/range-query.ts';
export type { StandardSchema } from './keys/schema.ts';
export {
  type CommitOptions,
  type Operation,
  op,
  type ResultsOf,
  type Transaction,
  type TransactionResult,
} from './keys/transaction.ts';
export type { Lease } from './leases/lease.ts';
export type { LeaseInfo, Leases } from './leases/leases.ts';
export type { Candidate, LeaderTask, LeadOptions } from './locks/candidate.ts';
export type { Election, Leadership } from './locks/election.ts';
export type { Lock } from './locks/lock.ts';
export type { LockOptions, QueueOptions } from './locks/owner-queue.ts';
export type { RunCoordinator, RunCoordinatorOptions } from './locks/run-coordinator.ts';
export type { ChangeListener, Mirror, MirrorOptions } from './mirror/mirror.ts';
export { type ConnectOptions, connect, type Pem, type TlsOptions } from './node/connect.ts';
export type { RegisterOptions, Registration, RegistrationState } from './registration/registration.ts';
export type { ReadyOptions } from './wait-until-ready.ts';
export type { DeleteEvent, KeyEvent, PutEvent } from './watch/key-event.ts';
export type { ResetEvent, SnapshotWatchOptions, Watch, WatchBatch, WatchOptions } from './watch/watch.ts';
/** The jobs of the Helm chart import only the client. @internal */
export { likelyKinship, relateHistories };
