import type { RawNode } from '@quorate/raft';

/** An entry that the leader has not stored yet. */
interface Probe {
  readonly index: number;
  /** The entry was appended after this time. */
  readonly sinceMs: number;
  /** The time that the fastest follower has needed to store the entry. */
  followerMs: number | undefined;
}

/** A transfer of the leadership that the leader repeats until a time. */
export interface Handover {
  readonly to: bigint;
  /** A slow follower needs several syncs until it has all entries and its new term. */
  readonly untilMs: number;
}

/**
 * Notices that the disk of a leader stalls while the disk of a follower works. An entry waits for at most two syncs, so
 * with equally slow disks the leader needs at most twice as long as a follower.
 */
export class StalledDisk {
  private readonly node: RawNode;
  private readonly electionMs: number;
  private probe: Probe | undefined;
  private previous = { index: Number.POSITIVE_INFINITY, atMs: 0 };

  constructor(node: RawNode, electionMs: number) {
    this.node = node;
    this.electionMs = electionMs;
  }

  /**
   * @param successors returns the voters that can take over, the best first
   * @returns undefined unless a voter should take over
   */
  tick(nowMs: number, isSyncingLeader: boolean, successors: () => readonly bigint[]): Handover | undefined {
    const { node, previous } = this;
    const index = node.lastIndex();
    this.previous = { index, atMs: nowMs };
    if (!isSyncingLeader) {
      this.probe = undefined;
      return undefined;
    }
    const { id, progress } = node.status();
    const hasStored = (member: bigint, probe: Probe) => (progress.get(member)?.match ?? 0) >= probe.index;
    if (this.probe === undefined || hasStored(id, this.probe))
      this.probe = index > previous.index ? { index, sinceMs: previous.atMs, followerMs: undefined } : undefined;
    const { probe } = this;
    const successor = probe && successors().find((member) => hasStored(member, probe));
    if (probe === undefined || successor === undefined) return undefined;
    probe.followerMs ??= nowMs - probe.sinceMs;
    if (nowMs - probe.sinceMs < this.electionMs + 2 * probe.followerMs) return undefined;
    this.probe = undefined;
    return { to: successor, untilMs: nowMs + 3 * probe.followerMs };
  }
}
