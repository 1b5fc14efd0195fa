import { type History, mayBeSameHistory } from '@quorate/api';
import { combinedHistory, historyIn, isFailure, type Reading } from '@quorate/doctor';
import type { ByteString } from '../../gateway/bytes.ts';
import { type Caller, type EndpointState, readEndpoint, readLinearizably } from './read-endpoint.ts';

/** Describes how far a history of the cluster has come. */
interface Mark {
  readonly history: History;
  /** A restored etcd keeps its cluster id and has no instance id, but its log begins anew. */
  readonly appliedIndex: number;
  readonly revision: number;
}

/** A missing metric reads as 0. */
const hasFallen = (known: number, next: number): boolean => next > 0 && next < known;

const isBehind = (known: Mark, { appliedIndex, revision }: Reading): boolean =>
  hasFallen(known.appliedIndex, appliedIndex) || hasFallen(known.revision, revision);

/** Notices when the cluster continues another history than the one that the page has read. */
export class HistoryCheck {
  private readonly readableKey: () => ByteString | undefined;
  private mark: Mark | undefined;

  /** @param readableKey returns a key that a restricted user may read */
  constructor(readableKey: () => ByteString | undefined) {
    this.readableKey = readableKey;
  }

  /** Returns true only with a proof, because the page then discards the user's drafts. */
  async isOther(caller: Caller, { endpoint, reading }: EndpointState): Promise<boolean> {
    if (isFailure(reading)) return false;
    const known = this.mark;
    const history = historyIn(reading);
    if (known !== undefined && !mayBeSameHistory(known.history, history)) return true;
    if (known === undefined || !isBehind(known, reading)) {
      const { appliedIndex, revision } = reading;
      this.mark = { history: combinedHistory([{ history }, known ?? { history }]), appliedIndex, revision };
      return false;
    }
    if (!reading.hasLeader) return false;
    // The member may only lag. A member that has served a linearizable read has all that the cluster had before.
    const proof = await readLinearizably(caller, endpoint, this.readableKey());
    if (isFailure(proof)) return false;
    const { revision = 0, member_id = 0 } = proof.header ?? {};
    if (hasFallen(known.revision, Number(revision))) return true;
    const { reading: later } = await readEndpoint(caller, endpoint);
    // A load balancer may send this request to another member.
    return !isFailure(later) && later.id === BigInt(member_id) && isBehind(known, later);
  }
}
