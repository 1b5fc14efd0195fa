import type { ErrorSymbol } from '@quorate/api';
import { equalBytes, latin1FromBytes } from '@quorate/base';
import { type Entry, EntryType } from '@quorate/raft';
import { readV2Request } from '@quorate/state-machine';
import type { TimedEntry, Violation } from '../history/history.ts';

/** The state that a member reaches by applying entries. */
export interface MemberState {
  readonly revision: number;
  readonly authRevision: number;
  /** The voters and learners, as raft reports them. */
  readonly configuration: string;
}

/** The result of applying an entry, with the state after it. */
export interface Outcome extends MemberState {
  /** The error of a rejected request; undefined when the request succeeded. */
  readonly error: ErrorSymbol | undefined;
}

interface KnownEntry extends TimedEntry, Outcome {
  readonly isMembership: boolean;
}

const idBytes = 64;

/** Errors that the key-value model does not predict. */
const authErrors = new Set<ErrorSymbol>([
  'ErrGRPCPermissionDenied',
  'ErrGRPCAuthOldRevision',
  'ErrGRPCUserEmpty',
  'ErrGRPCInvalidAuthToken',
]);

/**
 * A member applies a write and still returns one of these errors, because of its own
 * memory or its own disk. So they do not count as a difference.
 */
const errorsAfterWrite = new Set<ErrorSymbol | undefined>(['AppliedResponseTooLarge', 'AppliedResponseDamaged']);

function comparableError(error: ErrorSymbol | undefined): ErrorSymbol | undefined {
  return errorsAfterWrite.has(error) ? undefined : error;
}

/**
 * Checks that all members apply the same entry at the same index, that it leads all of them to the same state, and that
 * no request has two entries.
 */
export class Agreement {
  /** Maps a log index to the entry that the first member applied there. */
  private readonly known: (KnownEntry | undefined)[] = [];
  /** The highest index that each node has applied. */
  private readonly lastApplied = new Map<string, number>();
  /** Maps the beginning and the end of a request, where its id is, to the index of its entry. */
  private readonly requests = new Map<string, number>();
  readonly violations: Violation[];

  constructor(violations: Violation[] = []) {
    this.violations = violations;
  }

  /** @param initial the state of the member when the current process of its node started. */
  applied(node: string, atMs: number, entry: Entry, now: Outcome, initial: MemberState): void {
    const { index, term, data } = entry;
    const isFirstTime = this.passed(node, index);
    const known = this.known[index];
    if (known === undefined) {
      const isMembership = entry.type !== EntryType.Normal;
      this.known[index] = { index, term, data: data.slice(), appliedMs: atMs, ...now, isMembership };
      if (!isMembership && data.length > 0) this.checkAppliedOnce(index, data);
      return;
    }
    if (known.term !== term || !equalBytes(known.data, data)) {
      const text = `term ${term}, ${data.length} bytes, instead of term ${known.term}, ${known.data.length} bytes`;
      this.reportViolation(`${node} applied another entry at ${index}: ${text}`);
    }
    // A member that replays entries after a restart skips those that its database contains, so it returns no error for
    // them.
    if (isFirstTime && comparableError(known.error) !== comparableError(now.error)) {
      this.reportViolation(
        `${node} applies entry ${index} with ${now.error ?? 'success'}, another with ${known.error ?? 'success'}`,
      );
    }
    // The result of a membership change itself is not visible yet.
    if (isFirstTime && !known.isMembership && known.configuration !== now.configuration) {
      this.reportViolation(
        `${node} has members ${now.configuration} after entry ${index}, another has ${known.configuration}`,
      );
    }
    this.compare(node, index, 'revision', now.revision, known.revision, initial.revision);
    this.compare(node, index, 'auth revision', now.authRevision, known.authRevision, initial.authRevision);
  }

  private checkAppliedOnce(index: number, data: Uint8Array): void {
    const request = latin1FromBytes(data.subarray(0, idBytes)) + latin1FromBytes(data.subarray(-idBytes));
    const other = this.requests.get(request);
    if (other !== undefined) this.reportViolation(`the entries ${other} and ${index} have the same request`);
    this.requests.set(request, index);
  }

  /** Records that a node has applied an entry, without any check. @returns false if that is a replay */
  passed(node: string, index: number): boolean {
    const isFirstTime = index > (this.lastApplied.get(node) ?? 0);
    if (isFirstTime) this.lastApplied.set(node, index);
    return isFirstTime;
  }

  /** While a member replays entries that its database already contains, it stays at the state it started with. */
  private compare(node: string, index: number, what: string, found: number, known: number, initial: number): void {
    if (found === known || (found > known && found === initial)) return;
    this.reportViolation(`${node} is at ${what} ${found} after entry ${index}, another was at ${known}`);
  }

  private reportViolation(text: string): void {
    this.violations.push({ checker: 'agreement', text });
  }

  /**
   * Returns all applied entries from the first on. Entries that cannot change keys have no data: membership changes,
   * member attributes in the v2 format (which a member proposes when its database lacks the cluster version), and
   * requests without permission.
   */
  log(): TimedEntry[] {
    const log: TimedEntry[] = [];
    for (let index = 1; index < this.known.length; index++) {
      const known = this.known[index];
      if (known === undefined) {
        this.reportViolation(`no member applied entry ${index}`);
        break;
      }
      const { term, data, appliedMs, isMembership, error } = known;
      const isRejected = error !== undefined && authErrors.has(error);
      const hasNoEffect = isMembership || isRejected || readV2Request(data) !== undefined;
      log.push({
        index,
        term,
        data: hasNoEffect ? new Uint8Array(0) : data,
        appliedMs,
        isRejected: error !== undefined,
      });
    }
    return log;
  }
}
