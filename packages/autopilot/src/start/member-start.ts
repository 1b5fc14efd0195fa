import { CodedError, delay, hasCode, messageOf, nextUint64, type Random } from '@quorate/base';
import { formatDuration } from '@quorate/infrastructure';
import type { WaitingPeerSource } from '@quorate/rafthttp';
import { checkRestoreFinished, hasMemberData } from '@quorate/storage';
import { ActionLog } from '../actions.ts';
import { missingCredentials } from '../members/credentials.ts';
import { AutopilotClient } from '../protocol.ts';
import { decideStart, type Resume, type StartDecision } from './decide-start.ts';
import { Diagnosis, type DiagnosisDeps, type DiagnosisOptions, type FailedMember } from './diagnosis.ts';
import { RepairJournal, repairPauseMs } from './repair-journal.ts';
import type { Peer } from './survey.ts';
import { WaitingPeer } from './waiting-peer.ts';

export interface MemberStartDeps extends DiagnosisDeps {
  readonly random: Random;
  /** Lets `source` answer on the peer URLs until the member does. */
  readonly serveWaiting: (source: WaitingPeerSource) => void;
  /** Throws once the start is no longer wanted. */
  readonly checkWanted: () => void;
}

export interface MemberStartOptions extends DiagnosisOptions {
  readonly name: string;
  readonly hasPeerPort: boolean;
  readonly isFounder: boolean;
  readonly forceNewCluster: boolean;
}

/** The identity with which a member creates its files. */
export type Identity = Extract<StartDecision, { kind: 'form' | 'resume' }>;

/** A member that fails with this code starts again, and the start repairs it. */
export const restartCode = 'member/needs-repair';

/** Opens a member with the files that it has, or finds out whether to form the cluster, join it, or replace its former self. */
export class MemberStart {
  private readonly deps: MemberStartDeps;
  private readonly options: MemberStartOptions;
  private readonly client: AutopilotClient;
  private readonly diagnosis: Diagnosis;
  private readonly journal: RepairJournal;
  private readonly log: ActionLog;

  constructor(deps: MemberStartDeps, options: MemberStartOptions) {
    this.deps = deps;
    this.options = options;
    this.client = new AutopilotClient(deps.peerClient, deps.joinToken);
    this.diagnosis = new Diagnosis(deps, options, this.client);
    this.journal = new RepairJournal(deps, options.layout);
    this.log = new ActionLog(deps);
  }

  /** @param openMember gets an identity only if the directory has no files of a member */
  async open<Member>(openMember: (identity?: Identity) => Promise<Member>): Promise<Member> {
    const { journal, deps, options } = this;
    const repairs = await journal.load();
    let { damage } = repairs;
    let failure: unknown;
    if (repairs.isMoving === true) await journal.withLock(() => journal.moveAside());
    const hasLog = await hasMemberData(deps, options.layout);
    if (options.forceNewCluster && hasLog) {
      if (await this.diagnosis.hasMajority(await this.diagnosis.survey([], options.ownUrls))) {
        const text =
          'the cluster has a majority, whose members --force-new-cluster would remove: start without that flag, and with an empty directory if this member cannot rejoin';
        throw new CodedError('config/start', text);
      }
      if (damage !== undefined) await journal.withLock(() => journal.markDamage(undefined));
      return openMember();
    }
    if (damage === undefined && hasLog) {
      try {
        return await openMember();
      } catch (error) {
        failure = error;
        // Such a log has no entry and no vote.
        if (!hasCode(error, 'member/unfinished-bootstrap')) damage = await this.diagnosis.damageOf(error);
        else await journal.withLock(() => deps.disk.removeAll(options.layout.wal));
      }
    }
    damage ??= await this.diagnosis.findDatabaseWithoutLog();
    const isInterrupted = repairs.damage !== undefined || !hasLog;
    return openMember(await this.findIdentity(damage, failure, isInterrupted ? repairs.peerUrls : []));
  }

  /**
   * Prepares the repair of a member that has failed while it ran.
   * @returns the error to report, which has {@link restartCode} if the member should start again
   */
  async explainFailure(error: unknown, failed: FailedMember): Promise<unknown> {
    try {
      // The paths may name the files of another member now.
      const isLost = hasCode(error, 'member/directory-lost');
      const damage = isLost ? messageOf(error) : await this.diagnosis.damageOf(error, failed);
      if (!isLost) await this.journal.markDamage(damage, failed.knownUrls);
      this.log.record('stop', damage);
      return new CodedError(restartCode, damage, { cause: error });
    } catch (other) {
      return other;
    }
  }

  /** @param failure has the advice for the case that no other member has the data */
  private async findIdentity(
    damage: string | undefined,
    failure: unknown,
    knownUrls: readonly string[],
  ): Promise<Identity> {
    const { deps, options, journal, log } = this;
    const { clock } = deps;
    if (damage === undefined) await this.checkStillEmpty();
    const id = nextUint64(deps.random) || 1n;
    const waiting = new WaitingPeer(clock, { kind: damage === undefined ? 'empty' : 'damaged', id });
    deps.serveWaiting(waiting);
    const startMs = clock.nowMs();
    for (; ; await delay(clock, options.electionMs / 5)) {
      deps.checkWanted();
      if (damage === undefined) await this.checkStillEmpty();
      const contacts = waiting.contacts();
      // A machine may not reach its own address. Any other answer from there is that of a second process.
      const isSelf = (peer: Peer) =>
        peer.kind === 'silent' ? options.ownUrls.includes(peer.url) : 'id' in peer && peer.id === id;
      const peers = (await this.diagnosis.survey([...knownUrls, ...options.ownUrls, ...contacts])).filter(
        (peer) => !isSelf(peer),
      );
      // Members that the flags do not name need this time to connect.
      const hasListened = !options.hasPeerPort || clock.nowMs() - startMs >= options.electionMs;
      if (damage !== undefined && hasListened && peers.length === 0)
        throw (
          failure ??
          new CodedError('member/no-repair', `no other member is known that could repair this one: ${damage}`)
        );
      const decision = await this.decide(peers, id, damage);
      if (decision.kind === 'wait') {
        const fields = { reason: decision.reason, ...(damage === undefined ? {} : { damage }) };
        if (hasListened) log.warn('waits, and changes nothing', fields);
        continue;
      }
      const isComplete = hasListened && waiting.contacts().every((url) => contacts.includes(url));
      if (decision.kind === 'form' && !isComplete) continue;
      deps.checkWanted();
      waiting.kind = 'starting';
      if (damage !== undefined) {
        const ending = await journal.withLock(() => journal.moveAside());
        log.record('repair', damage, { database: options.layout.snap + ending, log: options.layout.wal + ending });
      }
      if (decision.kind === 'form') log.record('form', decision.reason);
      else log.record('join', decision.reason, { 'local-member-id': decision.id });
      return decision;
    }
  }

  /** The others would form an empty cluster if this member said that it has no data while a restore writes its directory. */
  private async checkStillEmpty(): Promise<void> {
    const { deps, options } = this;
    await checkRestoreFinished(deps, options.layout);
    if (await hasMemberData(deps, options.layout)) throw new CodedError(restartCode, 'the directory has data now');
  }

  /** Carries out the requests that a decision needs. */
  private async decide(
    peers: readonly Peer[],
    id: bigint,
    damage: string | undefined,
    forbidden = missingCredentials(this.deps, this.options),
  ): Promise<Exclude<StartDecision, { kind: 'ask' }>> {
    const { name, ownUrls, electionMs } = this.options;
    const { journal, deps } = this;
    const repairs = await journal.load();
    const pauseMs = damage === undefined ? 0 : repairPauseMs(repairs.timesMs, deps.clock.wallMs());
    if (pauseMs > 0) {
      const next = `the next one is in ${formatDuration(1000 * Math.ceil(pauseMs / 1000))}, or after ${journal.path} is deleted`;
      return { kind: 'wait', reason: `this member has needed too many repairs, so its disk may be failing; ${next}` };
    }
    // A repair that a crash has interrupted leaves no other sign of the cluster.
    const isFounder = this.options.isFounder && repairs.timesMs.length === 0;
    const decision = decideStart({ ownUrls, isFounder, isDamaged: damage !== undefined, forbidden, peers });
    if (decision.kind === 'wait' || decision.kind === 'form') return decision;
    if (damage !== undefined && !(await this.diagnosis.hasMajority(peers)))
      return { kind: 'wait', reason: 'no member confirms that the cluster has a majority' };
    if (decision.kind === 'resume') return decision;
    // Once the leader has the request, the old id may be gone.
    const urls = peers.map(({ url }) => url);
    if (damage !== undefined && repairs.damage === undefined)
      await journal.withLock(() => journal.markDamage(damage, urls));
    const { leader, replaces } = decision;
    const { clusterId } = leader;
    const reason = damage ?? 'its directory is empty';
    const request = { kind: 'admit', clusterId, id, replaces, name, peerUrls: ownUrls.toSorted(), reason } as const;
    const response = await this.client.change(leader.url, request, 10 * electionMs);
    if (response?.kind === 'forbidden') return this.decide(peers, id, damage, response.reason);
    if (response?.kind !== 'done') return { kind: 'wait', reason: response?.reason ?? 'the leader has changed' };
    const admitted: Omit<Resume, 'reason'> = {
      kind: 'resume',
      clusterId,
      id,
      members: response.members,
      isForming: false,
    };
    return { ...admitted, reason: 'the leader has added this member as a learner' };
  }
}
