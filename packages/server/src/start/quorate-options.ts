import type { Disk, Logger } from '@quorate/base';
import type { TlsSettings } from '@quorate/tls';

/** Configures an embedded member. */
export interface QuorateOptions {
  /** The member stores its data in this directory. With `inMemory` it needs none. */
  readonly dataDir?: string | URL;
  /** Keeps all data in memory. It is lost when the process ends. */
  readonly inMemory?: boolean;
  /** Stores the data on this disk. A test can pass a {@link MemoryDisk}, and start a member again with its content. */
  readonly disk?: Disk;
  /**
   * All members of the cluster run in this process. Time in which the process was blocked then costs no leader its
   * role, because it has delayed all members alike. Do not set it for a cluster with members elsewhere.
   */
  readonly sharesProcess?: boolean;
  /**
   * Clients connect to these addresses. Port 0 uses any free port. The default is `http://127.0.0.1:0`, or
   * `https://127.0.0.1:0` with `clientTls`.
   */
  readonly clientUrls?: readonly (string | URL)[];
  /**
   * Other members connect to these addresses, which the member also advertises. Flags such as `initial-cluster`
   * describe the other members. Without `peerUrls` and without the flag `listen-peer-urls`, the member is a cluster of
   * its own.
   */
  readonly peerUrls?: readonly (string | URL)[];
  /**
   * `https` URLs in `clientUrls` use these settings. Certificates are paths of files, which are read again when they
   * change.
   */
  readonly clientTls?: Partial<TlsSettings>;
  /** `https` URLs in `peerUrls` and connections to other members use these settings. */
  readonly peerTls?: Partial<TlsSettings>;
  /** Forms, joins and repairs the cluster, and keeps the database within its quota, as the flag `--autopilot` does. */
  readonly autopilot?: boolean;
  /** Sets any flag of the server by its name without dashes, for example `{ 'snapshot-count': '5000' }`. */
  readonly flags?: Readonly<Record<string, string | number | boolean>>;
  /** The default logs nothing. Warnings about these options are then warnings of the process. */
  readonly logger?: Logger;
  /**
   * The member calls this when it has failed, for example after a failed write. By default the error is an uncaught
   * exception.
   */
  readonly onFatal?: (error: unknown) => void;
  /**
   * Ends a start that waits for a quorum, which then rejects with the reason. It has no effect on a member that has
   * started.
   */
  readonly signal?: AbortSignal;
}

/** Configures a member in a worker thread. */
export interface QuorateWorkerOptions extends Omit<QuorateOptions, 'disk'> {
  /**
   * Runs the member in a thread of its own, so that it serves clients and sends heartbeats while the program blocks its
   * event loop.
   */
  readonly worker: boolean;
}
