import { CodedError, delay, type LogFields } from '@quorate/base';
import { recoverAdvice } from '@quorate/recovery';
import type { Quota } from '@quorate/state-machine';
import { ActionLog } from './actions.ts';
import { CorruptAlarms } from './alarms/corrupt-alarms.ts';
import { NoSpaceAlarms } from './alarms/no-space-alarms.ts';
import type { AutopilotDeps, PilotedMember } from './contract.ts';
import { AddressKeeper, type OwnAddress } from './members/address-keeper.ts';
import { awaitPromotion } from './members/await-promotion.ts';
import { ChangeRequests, type ChangeRequestsOptions } from './members/change-requests.ts';
import { credentialsCheck } from './members/credentials-check.ts';
import { DeadVoters } from './members/dead-voters.ts';
import { HashComparison } from './members/hash-comparison.ts';
import { missingVoters } from './members/working-majority.ts';
import { AutopilotClient, decodeRequest, encodeMessage, signedText } from './protocol.ts';
import type { Usage } from './space/decide-compaction.ts';
import type { HistorySize } from './space/history-size.ts';
import { SpaceKeeper } from './space/space-keeper.ts';
import { StepRunner } from './step-runner.ts';

const unsyncedWarning =
  'This member has writes that its disk lacks, and a stop may lose them. Run "quorate ctl doctor" before you stop it';

export interface RunningAutopilotDeps extends AutopilotDeps {
  readonly member: PilotedMember;
  readonly quota: Quota;
  /** The memory of the key index. */
  readonly index: Usage;
  /** It is undefined if the operator has configured the retention. */
  readonly history: HistorySize | undefined;
  /** It is undefined if the member has no fixed peer port. */
  readonly address?: OwnAddress | undefined;
}

export interface RunningAutopilotOptions extends ChangeRequestsOptions {
  /** A digest of `--initial-cluster-token`. */
  readonly clusterToken: string;
}

/** The part of a running member that keeps its space, compares its data and admits other members. */
export class Autopilot {
  private readonly deps: RunningAutopilotDeps & {
    readonly log: ActionLog;
    readonly client: AutopilotClient;
    readonly isStopped: () => boolean;
  };
  private readonly options: RunningAutopilotOptions;
  private readonly changeRequests: ChangeRequests;
  private readonly addresses: AddressKeeper | undefined;
  private readonly deadVoters: DeadVoters | undefined;
  private readonly comparison: HashComparison;
  private readonly steps: StepRunner;
  private hasLeader = true;
  private staysLearner = false;
  private comparesRegularly = false;

  constructor(deps: RunningAutopilotDeps, options: RunningAutopilotOptions) {
    this.steps = new StepRunner(deps);
    const client = new AutopilotClient(deps.peerClient, deps.joinToken);
    this.deps = { ...deps, client, log: new ActionLog(deps), isStopped: () => this.steps.isStopped };
    this.options = options;
    this.comparison = new HashComparison(this.deps, options);
    this.addresses = deps.address && new AddressKeeper({ ...this.deps, address: deps.address }, options);
    this.changeRequests = new ChangeRequests(this.deps, options);
    const { deadAfterMs } = options;
    if (deadAfterMs !== undefined)
      this.deadVoters = new DeadVoters(
        { ...this.deps, isDisputed: () => this.isDisputed },
        { ...options, deadAfterMs },
      );
    deps.metrics.gauge('quorate_autopilot_enabled', '1 on a member that runs the autopilot.').set(1);
    deps.metrics
      .gauge('quorate_autopilot_compacts', '1 if the autopilot compacts the history.')
      .set(Number(deps.history !== undefined));
  }

  start(): void {
    const { electionMs } = this.options;
    const space = new SpaceKeeper(this.deps, this.options);
    space.startCompactions(this.steps);
    const checkAddress = () => this.addresses?.check();
    void Promise.resolve(this.steps.guarded(checkAddress)).then(() => this.steps.every(2 * electionMs, checkAddress));
    this.steps.every(5 * electionMs, () => this.warnWithoutLeader());
    this.steps.every(5 * electionMs, () => this.compareIfStuck());
    this.steps.every(electionMs, () => space.shrink());
    this.steps.every(5 * electionMs, credentialsCheck(this.deps, this.options));
    if (this.deadVoters !== undefined) this.steps.every(electionMs, () => this.deadVoters?.check());
    new NoSpaceAlarms(this.deps, this.options).start(this.steps);
    const corrupt = new CorruptAlarms({ ...this.deps, compare: () => this.comparison.check() }, this.options);
    this.steps.every(electionMs, () => corrupt.handle());
  }

  stop(): void {
    this.steps.stop();
  }

  /**
   * Starts the comparisons and the promotion. Call it when the member has caught up with the cluster. Resolves when
   * clients can use the member: no majority has other data, and it is a voter or cannot become one by itself.
   */
  async whenUsable(): Promise<void> {
    const { comparison } = this;
    this.comparesRegularly = true;
    const compare = () => comparison.runIfDue();
    void Promise.resolve(this.steps.guarded(compare)).then(() => this.steps.every(this.options.electionMs, compare));
    const promotion = new Promise<void>((resolve) => {
      const onRefused = () => {
        this.staysLearner = true;
        resolve();
      };
      const deps = { ...this.deps, isVerified: () => comparison.verdict === 'agrees', onRefused };
      void this.steps.guarded(() => awaitPromotion(deps, this.options).then(resolve));
    });
    await Promise.all([comparison.passed.promise, promotion]);
  }

  /**
   * Lets {@link whenUsable} wait until a majority has the keys of this member. Returns false in a cluster that cannot
   * compare them.
   */
  demandMajority(): boolean {
    return this.comparison.demandMajority();
  }

  /**
   * Tells whether another voter has other keys and no majority decides. A snapshot would then make a majority of data
   * that may be wrong.
   */
  get isDisputed(): boolean {
    return this.comparison.verdict === 'disputed';
  }

  /** Logs and counts an automatic transfer of the leadership. */
  recordTransfer(reason: string, figures: LogFields): void {
    this.deps.log.record('transfer', reason, figures);
  }

  /** Handles a request of another autopilot. @throws CodedError peer/bad-message */
  async handle(text: string): Promise<string> {
    const request = decodeRequest(text);
    if (request.kind !== 'status') return encodeMessage(await this.changeRequests.handle(request));
    const { member, joinToken, address } = this.deps;
    const { sought, soughtUrls } = request;
    const found = sought === undefined ? undefined : await this.addresses?.search({ sought, soughtUrls });
    return encodeMessage({
      kind: 'member',
      id: member.memberId,
      leader: member.raft.leader,
      appliedIndex: member.appliedIndex(),
      revision: member.store().currentRevision,
      clusterToken: this.options.clusterToken,
      refusesJoinToken: joinToken?.verify(signedText(request), request.signature) === false,
      processId: address?.processId,
      ...found,
      silences: this.deadVoters?.report(),
      staysLearner: this.staysLearner,
      lacksWorkingVoters: member.raft.isLeader && missingVoters(member) !== undefined,
    });
  }

  /**
   * A member from before a restore follows the leader, but takes the new entries for its own old ones, and never gets
   * ready.
   */
  private async compareIfStuck(): Promise<void> {
    const { clock, member } = this.deps;
    if (this.comparesRegularly) return;
    if (!(await member.catchUp())) return this.stopIfForked();
    await delay(clock, 2 * this.options.electionMs);
    if (!this.comparesRegularly && !this.steps.isStopped) await this.comparison.check();
  }

  /** Raft never replaces committed entries, so a member whose leader has other entries cannot catch up and compare. */
  private async stopIfForked(): Promise<void> {
    const { member } = this.deps;
    const urls = member.raft.isLeader ? undefined : member.cluster.member(member.raft.leader)?.peerUrls;
    if (urls === undefined || this.steps.isStopped || !(await member.hasForked(urls))) return;
    throw new CodedError('member/inconsistent', 'this member has committed entries that the leader lacks', {
      damage: { kind: 'ahead' },
    });
  }

  private async warnWithoutLeader(): Promise<void> {
    const { member, log } = this.deps;
    const hadLeader = this.hasLeader;
    this.hasLeader = member.raft.leader !== 0n;
    if (hadLeader || this.hasLeader) return;
    const [urls, evidence] = await Promise.all([this.findForeignUrls(), member.describeMembers()]);
    const foreign = urls.flat();
    const advice =
      foreign.length === 0
        ? recoverAdvice.lostMajority
        : `Another cluster runs at ${foreign.join(', ')}, as after a restore of some members. ${recoverAdvice.choose}`;
    // A new cluster starts with what is on disk.
    const entry = Math.min(member.appliedIndex(), member.raft.syncedIndex ?? Infinity);
    const unsynced =
      entry < member.appliedIndex() ? { 'entry-in-memory': member.appliedIndex(), warning: unsyncedWarning } : {};
    if (!this.steps.isStopped) log.warn('waits for a majority', { entry, evidence, advice, ...unsynced });
  }

  /** Asks at every peer URL. Each result has that URL if another cluster runs there, and is empty otherwise. */
  private findForeignUrls(): Promise<string[][]> {
    const { member, peerClient } = this.deps;
    const ask = (url: string) =>
      peerClient.members(url, this.options.electionMs).then(
        ({ clusterId, instance }) => (member.isOtherCluster(clusterId, instance) ? [url] : []),
        () => [],
      );
    return Promise.all(member.cluster.members.flatMap(({ peerUrls }) => peerUrls.map(ask)));
  }
}
