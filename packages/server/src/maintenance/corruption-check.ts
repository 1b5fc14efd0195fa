import type { ErrorSymbol } from '@quorate/api';
import { CodedError, type Logger, majorityValue } from '@quorate/base';
import type { PeerHash } from '@quorate/rafthttp';
import { type CompactionHash, type KeyHashResult, memberIdText } from '@quorate/state-machine';
import { formatDuration } from '@quorate/text-formats';
import type { PeerHashResult } from './peer-hashes.ts';

export interface CorruptionCheckDeps {
  readonly logger: Logger;
  readonly memberId: bigint;
  /** Returns the hash of this member's keys at a revision; 0 stands for the current one. */
  readonly hash: (revision: number) => Promise<KeyHashResult | ErrorSymbol>;
  /** Returns the hashes that compactions on this member have stored, newest first. */
  readonly compactionHashes: () => readonly CompactionHash[];
  readonly fetchPeerHashes: (revision: number) => Promise<readonly PeerHashResult[]>;
  /** Resolves once this member has applied everything that the cluster has committed. */
  readonly catchUp: () => Promise<void>;
  /** Raises the CORRUPT alarm for a member; 0 if the corrupt member is unknown. */
  readonly raise: (memberId: bigint) => void;
  readonly requestTimeoutMs: number;
}

/** Compares the hash of this member's keys with those of the other members. */
export class CorruptionCheck {
  private readonly deps: CorruptionCheckDeps;
  private readonly ownId: string;
  /** The last compaction at which all members had the same hash. */
  private checkedRevision = 0;

  constructor(deps: CorruptionCheckDeps) {
    this.deps = deps;
    this.ownId = memberIdText(deps.memberId);
  }

  /** Runs before the member serves clients. @throws CodedError `member/inconsistent` */
  async initialCheck(): Promise<void> {
    const { logger, requestTimeoutMs, fetchPeerHashes } = this.deps;
    const local = { 'local-member-id': this.ownId };
    logger.info('starting initial corruption check', { ...local, timeout: formatDuration(requestTimeoutMs) });
    const own = await this.ownHash();
    let hasMismatch = false;
    for (const peer of await fetchPeerHashes(own.hashRevision)) {
      const what = this.compareInitially(own, peer);
      if (what === undefined) continue;
      logger.warn(what, { ...local, ...ownFields(own), ...peerFields(peer) });
      if (what === differentHash) hasMismatch = true;
    }
    if (hasMismatch) {
      throw new CodedError('member/inconsistent', `${this.ownId} found data inconsistency with peers`, {
        damage: { kind: 'different' },
      });
    }
    logger.info('initial corruption checking passed; no corruption', local);
  }

  /** Returns the warning to log about a peer, if there is one. An unreachable peer has been logged already. */
  private compareInitially(own: KeyHashResult, { hash, reason }: PeerHashResult): string | undefined {
    if (hash !== undefined) {
      if (isSame(own, hash)) return undefined;
      return hash.compactRevision === own.compactRevision
        ? differentHash
        : 'found different compact revision values from remote peer';
    }
    switch (reason) {
      case 'behind':
        return 'cannot fetch hash from slow remote peer';
      case 'compacted':
        return 'cannot fetch hash from remote peer; local member is behind';
      case 'other-cluster':
        return 'cluster ID mismatch';
      case 'received':
      case 'unreachable':
        return undefined;
      default:
        return reason satisfies never;
    }
  }

  /** Runs on the leader: no other member may have higher revisions. Raises at most one alarm. */
  async periodicCheck(): Promise<void> {
    const { logger, memberId, fetchPeerHashes, catchUp, raise } = this.deps;
    const first = await this.ownHash();
    const peers = await fetchPeerHashes(first.hashRevision);
    await catchUp();
    const second = await this.ownHash();
    let suspect: bigint | undefined;
    if (
      second.hash !== first.hash &&
      second.hashRevision === first.hashRevision &&
      second.compactRevision === first.compactRevision
    ) {
      logger.warn('found hash mismatch', {
        'revision-1': first.hashRevision,
        'compact-revision-1': first.compactRevision,
        'hash-1': first.hash,
        'revision-2': second.hashRevision,
        'compact-revision-2': second.compactRevision,
        'hash-2': second.hash,
      });
      suspect = memberId;
    }
    for (const peer of peers) if (this.isSuspect(peer, first, second)) suspect ??= peer.id;
    if (suspect !== undefined) raise(suspect);
    const checked = peers.filter(({ hash }) => hash !== undefined).length;
    logger.info('finished peer corruption check', { 'number-of-peers-checked': checked });
  }

  private isSuspect({ id, hash }: PeerHashResult, first: KeyHashResult, second: KeyHashResult): boolean {
    if (hash === undefined) return false;
    const { logger } = this.deps;
    const follower = { 'follower-peer-id': memberIdText(id) };
    const isAhead = hash.revision > second.currentRevision;
    const isCompactedFurther = hash.compactRevision > second.compactRevision;
    const isDifferent = hash.compactRevision === first.compactRevision && !isSame(first, hash);
    if (isAhead) {
      const fields = { 'leader-revision': second.currentRevision, 'follower-revision': hash.revision, ...follower };
      logger.warn("revision from follower must be less than or equal to leader's", fields);
    }
    const compacted = {
      'leader-compact-revision': second.compactRevision,
      'follower-compact-revision': hash.compactRevision,
    };
    if (isCompactedFurther) {
      const text = "compact revision from follower must be less than or equal to leader's";
      logger.warn(text, { ...compacted, ...follower });
    }
    if (isDifferent) {
      const hashes = { 'leader-hash': first.hash, 'follower-hash': hash.hash };
      logger.warn('same compact revision then hashes must match', { ...compacted, ...hashes, ...follower });
    }
    return isAhead || isCompactedFurther || isDifferent;
  }

  /**
   * Runs on the leader: compares the hashes that compactions have stored, from the newest to the first one that all
   * members can compare.
   */
  async compactHashCheck(): Promise<void> {
    const { logger, requestTimeoutMs, compactionHashes, fetchPeerHashes } = this.deps;
    const timeout = formatDuration(requestTimeoutMs);
    logger.info('starting compact hash check', { 'local-member-id': this.ownId, timeout });
    const hashes = compactionHashes().filter(({ hashRevision }) => hashRevision > this.checkedRevision);
    let checked = 0;
    for (const own of hashes) {
      checked++;
      const peers = await fetchPeerHashes(own.hashRevision);
      if (peers.length > 0 && this.compareCompaction(own, peers)) break;
    }
    logger.info('finished compaction hash check', { 'number-of-hashes-checked': checked });
  }

  /** Compares one hash. @returns whether the check is complete: all members agree, or alarms are raised. */
  private compareCompaction(own: CompactionHash, peers: readonly PeerHashResult[]): boolean {
    const { memberId, logger } = this.deps;
    const membersByHash = new Map([[own.hash, [memberId]]]);
    let checked = 0;
    for (const { id, hash } of peers) {
      if (hash === undefined || hash.compactRevision !== own.compactRevision) {
        const reason =
          hash === undefined
            ? 'no response'
            : `the peer's CompactRevision ${hash.compactRevision} doesn't match leader's CompactRevision ${own.compactRevision}`;
        const fields = { 'leader-id': this.ownId, 'peer-id': memberIdText(id), reason };
        logger.warn("Skipped peer's hash", { 'number-of-peers': peers.length, ...fields });
        continue;
      }
      checked++;
      const found = isSame(own, hash) ? own.hash : hash.hash;
      membersByHash.set(found, [...(membersByHash.get(found) ?? []), id]);
    }
    if (membersByHash.size > 1) {
      this.raiseMismatch(own, membersByHash, peers.length + 1);
      return true;
    }
    const numbers = { 'number-of-peers-checked': checked };
    const revisions = { revision: own.hashRevision, compactRevision: own.compactRevision };
    if (checked < peers.length) {
      const text = 'skipped revision in compaction hash check; was not able to check all peers';
      logger.warn(text, { ...numbers, 'number-of-peers': peers.length, ...revisions });
      return false;
    }
    logger.info('successfully checked hash on whole cluster', { ...numbers, ...revisions });
    this.checkedRevision = Math.max(this.checkedRevision, own.hashRevision);
    return true;
  }

  /** Raises alarms for the members outside the majority. Without a majority the corrupt member is unknown. */
  private raiseMismatch(own: CompactionHash, membersByHash: Map<number, readonly bigint[]>, memberCount: number): void {
    const { logger, raise } = this.deps;
    const leader = {
      'leader-id': this.ownId,
      'leader-revision': own.hashRevision,
      'leader-compact-revision': own.compactRevision,
      'leader-hash': own.hash,
    };
    const hashes = [...membersByHash].flatMap(([hash, ids]) => ids.map(() => hash));
    const majority = majorityValue(hashes, memberCount);
    if (majority === undefined) {
      const text =
        'Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0';
      logger.error(text, leader);
      raise(0n);
    } else membersByHash.delete(majority);
    for (const [hash, ids] of membersByHash) {
      if (majority !== undefined) for (const id of ids) raise(id);
      logger.error('Detected compaction hash mismatch', {
        ...leader,
        'peer-hash': hash,
        'peer-ids': ids.map(memberIdText).join(','),
        'quorum-exist': majority !== undefined,
      });
    }
  }

  private async ownHash(): Promise<KeyHashResult> {
    const hash = await this.deps.hash(0);
    if (typeof hash !== 'string') return hash;
    throw new CodedError('member/no-hash', `${this.ownId} failed to fetch hash (${hash})`);
  }
}

const differentHash = 'found different hash values from remote peer';

/** Only one of the two members may have compacted at the revision so far, so either of our hashes may match. */
function isSame(own: CompactionHash, { hash }: PeerHash): boolean {
  return hash === own.hash || hash === own.otherHash;
}

function ownFields({ hash, hashRevision, compactRevision }: KeyHashResult): Record<string, unknown> {
  return {
    'local-member-revision': hashRevision,
    'local-member-compact-revision': compactRevision,
    'local-member-hash': hash,
  };
}

function peerFields({ id, urls, hash }: PeerHashResult): Record<string, unknown> {
  return {
    'remote-peer-id': memberIdText(id),
    'remote-peer-endpoints': urls,
    ...(hash === undefined
      ? {}
      : {
          'remote-peer-revision': hash.revision,
          'remote-peer-compact-revision': hash.compactRevision,
          'remote-peer-hash': hash.hash,
        }),
  };
}
