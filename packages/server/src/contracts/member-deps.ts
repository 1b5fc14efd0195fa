import type { MemberCertificate } from '@quorate/api';
import type { JoinToken } from '@quorate/autopilot';
import type { Clock, Disk, Logger, Random, Refusals, SliceScheduler } from '@quorate/base';
import type { PeerClient, PeerSource } from '@quorate/rafthttp';
import type { GuardedDisk } from '@quorate/replica/core';
import type { MetricsRegistry } from '@quorate/telemetry';
import type { Passwords } from '../auth/passwords.ts';
import type { TokenProvider } from '../auth/token-provider.ts';
import type { RequestSpans } from '../calls/request-spans.ts';
import type { HostResolver } from '../config/url-match.ts';
import type { AppliedObserver } from '../replica/observed-state-machine.ts';
import type { PeerNetwork } from '../replica/peer-network.ts';
import type { DiskSpace } from '../space/disk-space.ts';
import type { StartStepObserver } from './start-step.ts';

/** A hash that is computed from several parts. */
export interface Digest {
  update(bytes: Uint8Array): void;
  finish(): Uint8Array;
}

/**
 * Everything that a member needs from its environment. A real process passes the services of the operating system, and
 * a simulation passes simulated services.
 */
export interface MemberDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  /** The listeners share this object with the member. By default the member creates its own. */
  readonly refusals?: Refusals;
  /**
   * Creates the network to the other members. Their requests go to `source`. The member calls this function once,
   * before it starts raft.
   */
  readonly connect: (source: PeerSource) => PeerNetwork;
  readonly peerClient: PeerClient;
  /** The autopilot signs and checks requests with this token. */
  readonly joinToken?: JoinToken | undefined;
  readonly resolver: HostResolver;
  readonly tokens: TokenProvider;
  readonly passwords: Passwords;
  /** With this function, a new cluster enables authentication before it serves a client. */
  readonly initialRootPassword?: (() => Promise<string>) | undefined;
  readonly sha1: (bytes: Uint8Array) => Uint8Array;
  readonly sha256: () => Digest;
  /** Records tracing spans. Without this dependency, the member records no spans. */
  readonly spans?: RequestSpans | undefined;
  /**
   * The member calls this function once, when the member has failed. The code that created the member must then stop
   * the process or the simulated node.
   */
  readonly onFatal: (error: unknown) => void;
  /** The member calls this function many times while it loads its files, so the function must be fast. */
  readonly onStartStep?: StartStepObserver;
  /** Throws if the start has been cancelled. */
  readonly checkWanted?: () => void;
  /** Returns the certificates in the member's TLS files, for the report of its load. */
  readonly certificates?: (() => readonly MemberCertificate[] | undefined) | undefined;
  /** The member calls this function after each applied entry. Simulations use the function to compare the members. */
  readonly onApplied?: AppliedObserver;
}

/** The dependencies of a member's parts. */
export interface PartDeps extends MemberDeps {
  readonly disk: GuardedDisk;
  readonly space: DiskSpace;
  /** A read has found a damaged page. */
  readonly onDamage?: (error: Error) => void;
  /** Stops the member between two entries, so that it saves its state and starts again. */
  readonly restartAfterDamage?: (error: Error) => void;
  /** Divides the time of the event loop among all long operations of this member. */
  readonly slices: SliceScheduler;
}
