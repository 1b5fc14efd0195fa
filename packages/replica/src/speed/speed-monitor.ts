import { type Clock, type Gauge, type Logger, type Metrics, PeriodicTask } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { defaultPriority } from '../loop/priorities.ts';
import type { Replica } from '../loop/replica.ts';
import { type Cause, causes, hasChanged, type MemberSpeed, slowCauses, speedsOf } from './compare-members.ts';
import { Lasting } from './lasting.ts';
import { LeaderChooser, type LeaderChooserDeps } from './leader-chooser.ts';
import { decodeReport, encodeReport, type SpeedReport } from './speed-report.ts';

export interface SpeedMonitorDeps extends LeaderChooserDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly peerClient: Pick<PeerClient, 'speed'>;
  readonly replica: LeaderChooserDeps['replica'] &
    Pick<Replica<unknown, unknown>, 'delays' | 'network' | 'lastIndex' | 'priorities' | 'isWorking' | 'learnFitness'>;
  readonly members: () => readonly { readonly id: bigint; readonly peerUrls: readonly string[] }[];
}

export interface SpeedMonitorOptions {
  readonly electionMs: number;
}

/** What this member knows about another connected member. */
interface Peer {
  isAsking: boolean;
  /** The number of failed requests, which selects the next URL. */
  failures: number;
  /** The latest round trips. A failed request empties the list. */
  roundTripsMs: number[];
  report: SpeedReport | undefined;
}

/** The shortest of this number of round trips counts, because the others may include the wait for an event loop. */
const roundTripsMax = 4;
/**
 * A step takes half an election timeout. Rounds are this number of steps apart, because their requests cost an idle
 * member much of its processor time. A member that chooses the leader runs a round in each step while figures change.
 */
const stepsPerRound = 4;
/** After a finding, this number of steps have a round, because a finding can be missing in a single round. */
const stepsAfterFinding = 6;

/** A cluster counts as idle after this number of steady rounds without a new entry. It then runs fewer rounds. */
const roundsUntilIdle = 15;
const idleSlowdown = 5;

/** The metrics of one delay of one member. */
interface DelayGauges {
  readonly cause: Cause;
  readonly delay: Gauge;
  readonly slow: Gauge;
}

/**
 * Asks the other members for their speed, and measures the round trips of these requests. The results go to metrics and
 * to the choice of the leader.
 */
export class SpeedMonitor {
  private readonly deps: SpeedMonitorDeps;
  private readonly options: SpeedMonitorOptions;
  private readonly chooser: LeaderChooser;
  private readonly task: PeriodicTask;
  private readonly slow: Lasting<string>;
  private readonly peers = new Map<bigint, Peer>();
  /** The members whose lack of a report is logged. */
  private readonly unmeasured = new Set<bigint>();
  private readonly gauges = new Map<bigint, readonly DelayGauges[]>();
  private shownSlow: readonly string[] = [];
  private skippedSteps = 0;
  /** The number of next steps that must have a round. */
  private urgentSteps = 1;
  private lastIndex = 0;
  private quietRounds = 0;

  constructor(deps: SpeedMonitorDeps, options: SpeedMonitorOptions) {
    const { electionMs } = options;
    this.deps = deps;
    this.options = options;
    this.chooser = new LeaderChooser(deps, electionMs);
    this.slow = new Lasting(electionMs);
    this.task =
      deps.transfer === undefined
        ? new PeriodicTask(deps.clock, (stepsPerRound * electionMs) / 2, () => this.round(), 'approximate')
        : new PeriodicTask(deps.clock, electionMs / 2, () => this.step(), 'approximate');
  }

  start(): void {
    this.show(this.speeds());
    this.task.start();
  }

  stop(): void {
    this.task.stop();
  }

  /** Returns the response to the request of another member. */
  describe(): string {
    return encodeReport(this.ownReport());
  }

  private step(): void {
    if (this.urgentSteps > 0) this.urgentSteps--;
    else if (++this.skippedSteps < stepsPerRound) return;
    this.skippedSteps = 0;
    this.round();
    if (this.slow.hasFindings || this.chooser.hasChoice) this.urgentSteps = stepsAfterFinding;
  }

  private round(): void {
    const { clock, memberId, members } = this.deps;
    if (this.skipsRound()) return;
    // A connected member has proved that it belongs to this cluster.
    const connected = members().filter(({ id }) => id !== memberId && this.isConnected(id));
    for (const id of this.peers.keys()) if (!connected.some((member) => member.id === id)) this.peers.delete(id);
    const speeds = this.speeds();
    this.show(speeds);
    this.chooser.round(speeds, clock.nowMs());
    for (const { id, peerUrls } of connected) void this.ask(id, peerUrls);
  }

  private skipsRound(): boolean {
    const { lastIndex } = this.deps.replica;
    if (lastIndex !== this.lastIndex || this.slow.hasFindings || this.chooser.hasChoice) this.quietRounds = 0;
    this.lastIndex = lastIndex;
    return ++this.quietRounds > roundsUntilIdle && this.quietRounds % idleSlowdown !== 0;
  }

  private isConnected(id: bigint): boolean {
    return this.deps.replica.network.activeSince(id) !== undefined;
  }

  private async ask(id: bigint, urls: readonly string[]): Promise<void> {
    const { clock, peerClient } = this.deps;
    const peer = this.peers.getOrInsertComputed(id, () => ({
      isAsking: false,
      failures: 0,
      roundTripsMs: [],
      report: undefined,
    }));
    if (peer.isAsking) return;
    peer.isAsking = true;
    const sinceMs = clock.nowMs();
    const before = { ...peer };
    try {
      const url = urls[peer.failures % urls.length] as string;
      const text = await peerClient.speed?.(url, this.options.electionMs, this.deps.memberId);
      peer.roundTripsMs = [...peer.roundTripsMs, clock.nowMs() - sinceMs].slice(-roundTripsMax);
      peer.report = text === undefined ? undefined : decodeReport(text, id);
      this.deps.replica.priorities.learn(id, text === undefined ? defaultPriority : peer.report?.priority);
      if (peer.report?.lastTransfer !== undefined) this.chooser.learn(peer.report.lastTransfer, clock.nowMs());
      if (text === undefined) this.logUnmeasured(id);
    } catch {
      peer.failures++;
      peer.roundTripsMs = [];
      peer.report = undefined;
    }
    peer.isAsking = false;
    this.deps.replica.learnFitness(id, peer.report?.isUnfit === true);
    if (this.isSteady(peer, before)) return;
    this.urgentSteps ||= 1;
    // One more round shows whether the change lasts.
    if (this.quietRounds > roundsUntilIdle) this.quietRounds = roundsUntilIdle - 1;
  }

  /** Tells whether the latest response of a member confirms the earlier responses. */
  private isSteady({ roundTripsMs, report }: Peer, before: Peer): boolean {
    const isSame = (ms: number | undefined, beforeMs: number | undefined) =>
      ms !== undefined && beforeMs !== undefined && !hasChanged(ms, beforeMs, this.options.electionMs);
    if (roundTripsMs.length < roundTripsMax || !isSame(roundTripsMs.at(-1), Math.min(...before.roundTripsMs)))
      return false;
    const previous = before.report;
    if (report === undefined || previous === undefined) return report === previous;
    return (
      isSame(report.diskMs, previous.diskMs) &&
      isSame(report.loopMs, previous.loopMs) &&
      report.roundTripsMs.size === previous.roundTripsMs.size &&
      [...report.roundTripsMs].every(([id, ms]) => isSame(ms, previous.roundTripsMs.get(id)))
    );
  }

  private logUnmeasured(id: bigint): void {
    if (this.unmeasured.has(id)) return;
    this.unmeasured.add(id);
    this.deps.logger.info('a member runs etcd, and does not report its speed', {
      member: this.deps.nameOf(id),
      'left-out':
        'The autopilot transfers no leadership to that member, and that member transfers none. It waits for the election timeout when its leader dies. All members do so when it dies as the leader. A transfer from or to that member restarts the TTLs of all leases.',
    });
  }

  private ownReport(): SpeedReport {
    const { clock, memberId, replica } = this.deps;
    const reached = [...this.peers].filter(([id, peer]) => peer.roundTripsMs.length > 0 && this.isConnected(id));
    return {
      ...replica.delays,
      id: memberId,
      priority: replica.priorities.own,
      roundTripsMs: new Map(reached.map(([id, peer]) => [id, Math.min(...peer.roundTripsMs)])),
      lastTransfer: this.chooser.lastTransfer(clock.nowMs()),
      ...(!replica.isWorking(memberId) && { isUnfit: true }),
    };
  }

  private speeds(): MemberSpeed[] {
    const reports = [...this.peers.values()].flatMap(({ report }) => report ?? []);
    return speedsOf([this.ownReport(), ...reports], this.deps.replica.configuration.voters);
  }

  private show(speeds: readonly MemberSpeed[]): void {
    const { clock, logger, metrics, members, nameOf } = this.deps;
    const { electionMs } = this.options;
    const findings = speeds.flatMap((one) => slowCauses(one, speeds, electionMs).map((cause) => `${one.id} ${cause}`));
    const slow = this.slow.update(findings, clock.nowMs());
    for (const { id } of speeds) if (!this.gauges.has(id)) this.gauges.set(id, this.makeGauges(id));
    for (const [id, gauges] of this.gauges) {
      const speed = speeds.find((one) => one.id === id);
      if (speed === undefined && !members().some((member) => member.id === id)) {
        this.gauges.delete(id);
        this.deps.replica.priorities.learn(id, undefined);
        metrics.removeSeries?.('member', nameOf(id));
      }
      for (const gauge of gauges) {
        const { cause } = gauge;
        const ms = speed?.delaysMs[cause] ?? 0;
        const isSlow = slow.length > 0 && slow.includes(`${id} ${cause}`);
        gauge.delay.set(Number.isFinite(ms) ? ms / 1000 : 0);
        gauge.slow.set(Number(isSlow));
        if (isSlow && !this.shownSlow.includes(`${id} ${cause}`))
          logger.warn('a member is much slower than the others', {
            member: nameOf(id),
            cause,
            delay: `${ms.toFixed(1)}ms`,
          });
      }
    }
    this.shownSlow = slow;
  }

  private makeGauges(id: bigint): DelayGauges[] {
    const { metrics, nameOf } = this.deps;
    return causes.map((cause) => {
      const labels = { member: nameOf(id), cause };
      const delay = metrics.gauge('quorate_member_delay_seconds', delayHelp, labels);
      return { cause, delay, slow: metrics.gauge('quorate_member_slow', slowHelp, labels) };
    });
  }
}

const delayHelp =
  'The delay of a member by cause: a typical sync of its log (disk), the mean wait for its event loop (event-loop), or the round-trip time in which it reaches a majority of the voters (network).';
const slowHelp =
  '1 if a delay of the member has been much longer than that of the other members for three election timeouts, and 0 otherwise. The label cause names the delay.';
