import { Fifo } from '@quorate/base';

/** Proposals that were admitted at the same time. */
interface Group {
  readonly admittedMs: number;
  bytes: number;
  extraBytes: number;
  /** All proposals of the group have lower sequences. */
  endSequence: number;
  /** The bytes that were in flight after the last proposal of the group was admitted. */
  inFlightBytes: number;
}

/** A window has at least this number of groups, so that it opens in steps and the pipeline never runs empty. */
const groupsMin = 8;
/** The window holds this number of the largest proposals, so that one is sent, one is synced and one is applied. */
const pipelineStages = 3;
/** The shortest latency is measured again after this time, because disks and networks change. */
const remeasureMs = 10_000;
/**
 * During that measurement, the window has this share of its least size. Otherwise its own queue would count as latency.
 */
const measuringShare = 1 / 4;
/** A wide window holds the bytes that are applied in this time. */
const wideMs = 100;
/** The window stays narrow for this time after the last call that needed a short queue. */
const narrowMs = 60_000;

/**
 * Limits the bytes that are proposed and not applied. The log is a queue that nothing can overtake, so every write and
 * every linearizable read waits for these bytes.
 *
 * The size is a little more than twice the bandwidth-delay product, which is the rate of the applied bytes times the
 * shortest latency. So a distant member or a slow sync enlarges the window, and a queue does not. The factor allows for
 * an entry that waits for the sync in flight before its own sync begins. TCP's BBR sizes its window in the same way.
 *
 * Such a narrow window costs more syncs. So the window is wide while no call needs a short queue.
 */
export class ProposalWindow {
  private narrowBytes: number;
  private wideBytes = 0;
  private narrowUntilMs = Number.NEGATIVE_INFINITY;
  private readonly wideBytesMax: () => number;
  private inFlightBytes = 0;
  private extraBytes = 0;
  private readonly bytesMin: number;
  private readonly groups = new Fifo<Group>();
  private newest: Group | undefined;
  /** A group that counts as lost. It is still measured if it was only slow, so that the window can grow. */
  private forgotten: Group | undefined;
  private latencyMsMin = Number.POSITIVE_INFINITY;
  private groupBytesMax = 0;
  /** Only groups from this time on count for the size. */
  private measuredSinceMs = Number.NEGATIVE_INFINITY;

  constructor(bytesMin: number, wideBytesMax: () => number) {
    this.bytesMin = bytesMin;
    this.narrowBytes = bytesMin;
    this.wideBytesMax = wideBytesMax;
  }

  get sizeBytes(): number {
    return Math.max(this.narrowBytes, this.wideBytes);
  }

  /** A call needs a short queue. That matters only if it has proposals to wait for. */
  narrow(): void {
    this.wideBytes = 0;
    if (this.newest !== undefined) this.narrowUntilMs = this.newest.admittedMs + narrowMs;
  }

  /** A window that is not full takes a proposal of any size. */
  get isFull(): boolean {
    return this.inFlightBytes + this.extraBytes >= this.sizeBytes;
  }

  /**
   * Counts a proposal. `endSequence` is the sequence after its own.
   * @param extraBytes stand for the time to apply it. They fill the window, but do not enlarge it.
   */
  add(endSequence: number, bytes: number, nowMs: number, extraBytes = 0): void {
    let group = this.newest;
    if (group === undefined || group.admittedMs !== nowMs || group.bytes * groupsMin >= this.bytesMin) {
      group = { admittedMs: nowMs, bytes: 0, extraBytes: 0, endSequence, inFlightBytes: 0 };
      this.newest = group;
      this.groups.push(group);
    }
    this.inFlightBytes += bytes;
    this.extraBytes += extraBytes;
    group.bytes += bytes;
    group.extraBytes += extraBytes;
    group.endSequence = endSequence;
    group.inFlightBytes = this.inFlightBytes;
  }

  /** The proposal before `endSequence` is applied. Earlier proposals are therefore applied or lost. */
  applied(endSequence: number, nowMs: number): void {
    if (this.forgotten !== undefined && this.forgotten.endSequence <= endSequence) {
      this.resize(this.forgotten, nowMs);
      this.forgotten = undefined;
    }
    while ((this.groups.peek()?.endSequence ?? Number.POSITIVE_INFINITY) <= endSequence)
      this.resize(this.removeOldest(), nowMs);
  }

  /** Stops counting the proposals that were admitted until this time. Lost proposals must not keep the window full. */
  forgetUntil(timeMs: number): void {
    let last: Group | undefined;
    while ((this.groups.peek()?.admittedMs ?? Number.POSITIVE_INFINITY) <= timeMs) last = this.removeOldest();
    this.forgotten ??= last;
  }

  private removeOldest(): Group {
    const group = this.groups.shift() as Group;
    if (group === this.newest) this.newest = undefined;
    this.inFlightBytes -= group.bytes;
    this.extraBytes -= group.extraBytes;
    return group;
  }

  private resize({ admittedMs, bytes, inFlightBytes }: Group, nowMs: number): void {
    if (nowMs - this.measuredSinceMs >= remeasureMs) {
      this.narrowBytes = this.bytesMin * measuringShare;
      this.wideBytes = 0;
      this.latencyMsMin = Number.POSITIVE_INFINITY;
      this.groupBytesMax = 0;
      this.measuredSinceMs = nowMs;
    }
    const latencyMs = nowMs - admittedMs;
    if (admittedMs < this.measuredSinceMs || latencyMs <= 0) return;
    this.latencyMsMin = Math.min(this.latencyMsMin, latencyMs);
    this.groupBytesMax = Math.max(this.groupBytesMax, bytes);
    const bytesPerMs = inFlightBytes / latencyMs;
    if (nowMs >= this.narrowUntilMs) this.wideBytes = Math.min(bytesPerMs * wideMs, this.wideBytesMax());
    const productBytes = bytesPerMs * this.latencyMsMin;
    this.narrowBytes = Math.max(
      this.bytesMin,
      pipelineStages * this.groupBytesMax,
      2 * productBytes + this.bytesMin * measuringShare,
    );
  }
}
