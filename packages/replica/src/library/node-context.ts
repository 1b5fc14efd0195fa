import type { Clock, Disk, Logger, Metrics, Random } from '@quorate/base';
import type { PeerDialer, PeerHandler } from '@quorate/rafthttp';
import type { GuardedDisk } from '../log/guarded-disk.ts';
import type { FailureName } from '../loop/outcomes.ts';
import type { Replica } from '../loop/replica.ts';
import type { Contacts } from './contacts.ts';
import type { ReplicaError } from './replica-error.ts';
import type { Settings } from './settings.ts';
import type { SnapshotDeps } from './state/snapshot-stream.ts';

export interface NodeSockets {
  readonly dialer: PeerDialer;
  /** Sets or replaces the handler for the requests of other nodes. */
  serve(handler: PeerHandler): void;
  close(): Promise<void>;
}

/**
 * Everything that a node needs from its environment: the operating system's in a program, simulated parts in a
 * simulation.
 */
export interface NodeDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly random: Random;
  /** It gets the problems that need an operator. */
  readonly logger: Logger;
  /** It gets the lines of raft, storage and transport, which also warn of normal events. */
  readonly detailLogger: Logger;
  /** The node closes them. */
  readonly sockets: NodeSockets;
  /** The node calls it when it has failed after its start, and has closed everything. */
  readonly onFatal: (error: ReplicaError) => void;
  /** The node calls it when it has stopped and none of its calls can change the machine any more. */
  readonly releaseMachine?: () => void;
  /** Simulations set smaller sizes, because they write little. */
  readonly sizes?: { readonly segmentBytes: number; readonly catchUpBytes: number };
}

/** All parts of a node are created from these. */
export interface NodeContext {
  readonly deps: NodeDeps & { readonly disk: GuardedDisk };
  readonly settings: Settings;
  readonly metrics: Metrics;
  readonly user: SnapshotDeps;
  readonly contacts: Contacts;
  /** Stops the node with this error. */
  readonly fail: (error: unknown) => void;
}

export type NodeLoop = Replica<true, FailureName>;

/** The library reads the effect of a proposal from the state, and repeats the proposal until it finds it. */
export const ignoreOutcome = { applied() {}, failed() {} };
