import type { Random } from '@quorate/base';
import { chance, exponential } from './random-sources.ts';
import type { Scheduler } from './scheduler.ts';
import type { Trace } from './trace.ts';

/** The quality of the network while no link is cut. */
export interface NetworkQuality {
  /** The minimum latency of a packet. */
  readonly latencyMs: number;
  /** The mean additional latency. */
  readonly jitterMs: number;
  /** The probabilities that a packet is lost or duplicated. */
  readonly loss: number;
  readonly duplication: number;
  /** Tells whether packets of one link may overtake each other. Otherwise they arrive in order, as on a connection. */
  readonly reorders: boolean;
}

export type CutKind =
  /** The network drops packets. */
  | 'drop'
  /** The network delays packets until the cut ends. */
  | 'clog'
  /** The network delays only raft messages until the cut ends. */
  | 'delay';

interface Cut {
  readonly kind: CutKind;
  readonly until: number;
  /** Delayed packets arrive this time after the end of the cut. */
  readonly extraDelayMs: number;
}

/** The links between nodes and clients, by name. Each link has one direction. */
export class Network {
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  private readonly random: Random;
  private readonly quality: NetworkQuality;
  private readonly cuts = new Map<string, Cut>();
  private readonly lastArrival = new Map<string, number>();
  private readonly healedMs = new Map<string, number>();
  private readonly sentCounts = new Map<string, number>();
  private readonly plannedActions = new Map<string, { left: number; readonly action: () => void }[]>();
  /** Returns whether the network never delivers packets from one name to another. */
  isSeparated: (from: string, to: string) => boolean = () => false;
  /** Returns the time that a link adds to the latency of the network. */
  distanceMs: (from: string, to: string) => number = () => 0;
  readonly counts = { sent: 0, lost: 0, duplicated: 0, clogged: 0 };

  constructor(deps: { scheduler: Scheduler; trace: Trace; random: Random }, quality: NetworkQuality) {
    this.scheduler = deps.scheduler;
    this.trace = deps.trace;
    this.random = deps.random;
    this.quality = quality;
  }

  /** Cuts a link until this time. */
  cut(from: string, to: string, kind: CutKind, untilMs: number, extraDelayMs = 0): void {
    const link = `${from}>${to}`;
    const known = this.cuts.get(link);
    this.cuts.set(link, { kind, until: Math.max(untilMs, known?.until ?? 0), extraDelayMs });
    if (kind !== 'delay') this.healedMs.set(link, Math.max(untilMs, this.healedMs.get(link) ?? 0));
  }

  /** Cuts both directions of each link between two groups. */
  cutBetween(
    some: readonly { name: string }[],
    others: readonly { name: string }[],
    kind: CutKind,
    untilMs: number,
  ): void {
    for (const one of some) {
      for (const other of others) {
        this.cut(one.name, other.name, kind, untilMs);
        this.cut(other.name, one.name, kind, untilMs);
      }
    }
  }

  /**
   * Runs an action right after `from` has sent this number of further messages, whether they arrive or not; 0 for the
   * next one.
   */
  runAfterSends(from: string, messages: number, action: () => void): void {
    const known = this.plannedActions.get(from) ?? [];
    this.plannedActions.set(from, [...known, { left: messages, action }]);
  }

  /** Returns the number of messages that a node has sent. */
  messagesSentBy(from: string): number {
    return this.sentCounts.get(from) ?? 0;
  }

  /** Ends all cuts and removes all planned actions. */
  heal(): void {
    for (const link of this.cuts.keys()) this.healedMs.set(link, this.scheduler.nowMs);
    this.cuts.clear();
    this.plannedActions.clear();
  }

  isCut(from: string, to: string): boolean {
    const cut = this.cutOf(`${from}>${to}`);
    return cut !== undefined && cut.kind !== 'delay';
  }

  /** Returns the time since which packets pass in both directions; undefined while they do not. */
  openSince(one: string, other: string): number | undefined {
    if (this.isCut(one, other) || this.isCut(other, one)) return undefined;
    return Math.max(this.healedMs.get(`${one}>${other}`) ?? 0, this.healedMs.get(`${other}>${one}`) ?? 0);
  }

  private cutOf(link: string): Cut | undefined {
    const cut = this.cuts.get(link);
    if (cut === undefined) return undefined;
    if (cut.until > this.scheduler.nowMs) return cut;
    this.cuts.delete(link);
    return undefined;
  }

  /**
   * Sends a packet, which may be lost, duplicated or late. Returns false when it is lost. `arrive` runs outside any
   * process, so it must check whether the receiver is running.
   */
  sendPacket(from: string, to: string, mayDuplicate: boolean, arrive: () => void): boolean {
    const isSent = this.transfer(from, to, this.quality.loss, arrive, 'packet');
    if (mayDuplicate && isSent && chance(this.random, this.quality.duplication)) {
      this.counts.duplicated++;
      this.transfer(from, to, 0, arrive, 'packet');
    }
    return isSent;
  }

  /**
   * Sends a segment of a connection: it arrives once and in order. Returns false when a cut drops it, which ends the
   * connection.
   */
  sendSegment(from: string, to: string, arrive: () => void): boolean {
    return this.transfer(from, to, 0, arrive, 'segment');
  }

  private transfer(from: string, to: string, loss: number, arrive: () => void, what: 'packet' | 'segment'): boolean {
    const isSent = this.schedule(from, to, loss, arrive, what);
    this.sentCounts.set(from, this.messagesSentBy(from) + 1);
    this.runPlanned(from);
    return isSent;
  }

  private runPlanned(from: string): void {
    const plannedActions = this.plannedActions.get(from);
    if (plannedActions === undefined) return;
    const due = plannedActions.filter((plan) => plan.left-- === 0);
    if (due.length > 0)
      this.plannedActions.set(
        from,
        plannedActions.filter((plan) => !due.includes(plan)),
      );
    for (const { action } of due) action();
  }

  private schedule(from: string, to: string, loss: number, arrive: () => void, what: 'packet' | 'segment'): boolean {
    const link = `${from}>${to}`;
    const known = this.cutOf(link);
    const cut = known?.kind === 'delay' && what === 'segment' ? undefined : known;
    // Delayed raft messages do not block other packets of the link.
    const order = cut?.kind === 'delay' ? `${link} delayed` : link;
    this.counts.sent++;
    const { nowMs } = this.scheduler;
    let atMs =
      nowMs + this.quality.latencyMs + this.distanceMs(from, to) + exponential(this.random, this.quality.jitterMs);
    if (cut?.kind === 'drop' || chance(this.random, loss) || this.isSeparated(from, to)) {
      this.counts.lost++;
      return false;
    }
    if (cut !== undefined) {
      this.counts.clogged++;
      atMs += cut.until + cut.extraDelayMs - nowMs;
    }
    if (what === 'segment' || !this.quality.reorders) {
      atMs = Math.max(atMs, this.lastArrival.get(order) ?? 0);
      this.lastArrival.set(order, atMs);
    }
    this.scheduler.at(atMs, arrive);
    return true;
  }
}
