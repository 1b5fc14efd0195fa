import type { Disk, Logger } from '@quorate/base';
import type { TlsSettings } from '@quorate/tls';

/** Configures an embedded member. */
export interface QuorateOptions {
  /**
   * The member stores its data in this directory. The default is `NAME.etcd` in the working directory, but a `dataDir`
   * that is set to `undefined` is an error unless the options name another place.
   */
  readonly dataDir?: string | URL;
  /** Keeps all data in memory. The data is lost when the process ends. You cannot also set `dataDir`. */
  readonly inMemory?: boolean;
  /**
   * Stores the data on this disk. A test can pass a {@link MemoryDisk}, and later restart a member with the same disk.
   */
  readonly disk?: Disk;
  /**
   * Clients connect to these addresses. Port 0 uses any free port. The default is `http://127.0.0.1:0`, or
   * `https://127.0.0.1:0` with `clientTls`.
   */
  readonly clientUrls?: readonly (string | URL)[];
  /**
   * Other members connect to these addresses, which the member also advertises. Flags such as `initial-cluster`
   * describe the other members. Without `peerUrls` and without the flag `listen-peer-urls`, the member forms a
   * single-member cluster.
   */
  readonly peerUrls?: readonly (string | URL)[];
  /**
   * `https` URLs in `clientUrls` use these settings. Give certificates as file paths. The member reads a file again
   * when the file changes.
   */
  readonly clientTls?: Partial<TlsSettings>;
  /** `https` URLs in `peerUrls` and connections to other members use these settings. */
  readonly peerTls?: Partial<TlsSettings>;
  /** Forms, joins and repairs the cluster, and keeps the database within its quota, as the flag `--autopilot` does. */
  readonly autopilot?: boolean;
  /**
   * The memory that the member may use, in bytes or as a size such as `512MiB`. The member sizes its caches and queues
   * by it. The heap of the process remains the program's concern.
   */
  readonly memoryLimit?: number | string;
  /**
   * The start waits up to this time while another process has the directory or a port, as during `pm2 reload`. By
   * default it fails at once.
   */
  readonly predecessorWaitMs?: number;
  /** Sets any flag of the server by its name without the leading dashes, for example `{ 'snapshot-count': '5000' }`. */
  readonly flags?: Readonly<Record<string, string | number | boolean>>;
  /**
   * Receives the whole log. Pino's logger works too. Without a logger, the member prints each problem that needs a
   * person to standard error.
   */
  readonly logger?: Logger;
  /** Without a logger, the member then prints no problems. */
  readonly quiet?: boolean;
  /**
   * Receives the error if the member fails, for example after a failed write. The member has then logged the error and
   * closed its files and ports, so this function can start a new member. By default the error is thrown as an uncaught
   * exception, which ends the program, unless `startQuorate` still runs and can reject.
   */
  readonly onFatal?: (error: unknown) => void;
  /**
   * Cancels a start that waits for a quorum. The start then rejects with the reason of the signal. The signal has no
   * effect on a member that has started.
   */
  readonly signal?: AbortSignal;
}

/** Configures a member in a worker thread. */
export interface QuorateWorkerOptions extends Omit<QuorateOptions, 'disk'> {
  /**
   * Runs the member in a thread of its own, so that the member serves clients and sends heartbeats while the program
   * blocks its event loop.
   */
  readonly worker: boolean;
}
