import { describeValue } from '../arguments.ts';
import { checkOptions } from '../check-options.ts';
import type { ClientParts } from '../client-parts.ts';
import { InvalidRequestError } from '../errors.ts';
import { text } from '../keys/codecs.ts';
import { compare } from '../keys/compare.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import type { Namespace } from '../keys/namespace.ts';
import { op, Transaction } from '../keys/transaction.ts';
import { knownOptions } from '../known-options.ts';

/** The options of `runCoordinator`. */
export interface RunCoordinatorOptions {
  /**
   * How long the cluster remembers that a copy of the program has claimed a run. This time must exceed the clock
   * difference between the copies plus the longest delay of a copy. The default is one hour.
   */
  readonly retentionSeconds?: number | undefined;
  /** The time until `shouldRun` fails. The default is the timeout of the client. */
  readonly timeoutMs?: number | undefined;
}

/**
 * A new leader may give every lease its whole time again, so a much longer default might never pass in a cluster that
 * is deployed daily.
 */
const defaultRetentionSeconds = 3_600;

/**
 * Gives each run of a scheduled job to at most one of several copies of a program. The class implements the interface
 * `RunCoordinator` of node-cron.
 *
 * A copy claims a run by writing a key. The claim remains after the job has ended and the client is closed, because a
 * delayed copy must still find the claim. For the same reason there is no `onComplete`.
 */
export class RunCoordinator {
  private readonly parts: ClientParts;
  private readonly reader: KeyValueReader<string>;
  private readonly retentionSeconds: number;
  private readonly timeoutMs: number;

  constructor(parts: ClientParts, namespace: Namespace, options: RunCoordinatorOptions) {
    checkOptions('runCoordinator', options, knownOptions.runCoordinator);
    const { retentionSeconds = defaultRetentionSeconds, timeoutMs } = options;
    this.parts = parts;
    this.reader = new KeyValueReader(namespace, text);
    this.retentionSeconds = retentionSeconds;
    this.timeoutMs = timeoutMs ?? parts.caller.parts.defaultTimeoutMs;
  }

  /**
   * Claims a run. If the call fails, the caller must not run the job.
   * @param key identifies the job and the scheduled time of the run. All copies must use the same key
   * @param ttlMs how long the cluster keeps the claim, if this time is longer than `retentionSeconds`
   * @returns true for the first call with this key, and false for all others
   */
  async shouldRun(key: string, ttlMs = 0): Promise<boolean> {
    if (!Number.isFinite(ttlMs))
      throw new InvalidRequestError(
        `the time to live of shouldRun must be a finite number, not ${describeValue(ttlMs)}`,
      );
    const { parts, reader, timeoutMs } = this;
    const endMs = parts.clock.nowMs() + timeoutMs;
    const lease = await parts.leases.grantOnce(Math.max(this.retentionSeconds, ttlMs / 1000), { timeoutMs });
    let isClaimed = false;
    try {
      const result = await new Transaction(parts, reader, [], [], [])
        .if(compare.missing(key))
        .do(op.put(key, '', { lease }))
        .else(op.get(key))
        .commit({ idempotent: true, timeoutMs: Math.max(1, endMs - parts.clock.nowMs()) });
      // Only this call uses the lease. A key with it comes from an earlier attempt whose response was lost.
      isClaimed = result.succeeded || result.results[0]?.lease === lease;
      return isClaimed;
    } finally {
      // After an unknown outcome this also removes a claim that nobody uses, so that a later copy can take the run.
      if (!isClaimed) parts.leases.cleanUp(lease);
    }
  }
}
