import { CodedError, type Damage, delay, nextUint64, type Random } from '@quorate/base';
import type { WaitingPeerSource } from '@quorate/rafthttp';
import { inspectDirectory, memberAt, type Repairs, recoverAdvice } from '@quorate/recovery';
import { readInstanceRecord } from '@quorate/storage';
import { formatDuration } from '@quorate/text-formats';
import type { ActionLog } from '../actions.ts';
import { missingCredentials } from '../members/credentials.ts';
import type { AutopilotClient } from '../protocol.ts';
import { decideStart, newestOf, type StartDecision, type StartView } from './decide-start.ts';
import type { Diagnosis, DiagnosisDeps, DiagnosisOptions } from './diagnosis.ts';
import type { OwnFiles } from './own-files.ts';
import { findOwnUrls } from './own-urls.ts';
import { membersOfOwnHistory, type Provenance } from './prove-history.ts';
import type { ClusterFlags } from './recognize-cluster.ts';
import { type Peer, runningOf } from './survey.ts';
import { WaitingPeer } from './waiting-peer.ts';

export interface PlaceSearchDeps extends DiagnosisDeps {
  readonly random: Random;
  /** Lets `source` answer requests on the peer URLs until the member is open. */
  readonly serveWaiting: (source: WaitingPeerSource) => void;
  /** Throws if the start has been cancelled. */
  readonly checkWanted: () => void;
}

interface Parts {
  readonly client: AutopilotClient;
  readonly diagnosis: Diagnosis;
  readonly files: OwnFiles;
  readonly log: ActionLog;
}

export interface PlaceSearchOptions extends DiagnosisOptions {
  readonly flags: ClusterFlags;
  readonly hasPeerPort: boolean;
  readonly isFounder: boolean;
  /** The cluster that an operator has chosen with `quorate recover`. It counts like the directory's own. */
  readonly chosen?: Provenance | undefined;
  /**
   * Tells why the flags cannot found a cluster although they ask for that. They still do for a member that a cluster
   * knows.
   */
  readonly flagsError?: unknown;
}

/** The identity with which a member creates its files. */
export type Identity = Extract<StartDecision, { kind: 'form' | 'resume' }>;

/** A member that fails with this code starts again, and the start repairs it. */
export const restartCode = 'member/needs-repair';

/** Finds out whether a member without usable files forms the cluster, joins it, or replaces its former self. */
export class PlaceSearch {
  private readonly deps: PlaceSearchDeps & Parts;
  private readonly options: PlaceSearchOptions;
  private readonly damage: Damage | undefined;
  /** The member asks the leader for this id. */
  private readonly id: bigint;

  constructor(deps: PlaceSearchDeps & Parts, options: PlaceSearchOptions, damage: Damage | undefined) {
    this.deps = deps;
    this.options = options;
    this.damage = damage;
    this.id = nextUint64(deps.random) || 1n;
  }

  /** @param failure has the advice for the case that no other member has the data */
  async run(failure: unknown): Promise<Identity> {
    const { deps, options, damage, id } = this;
    const { clock, files, log } = deps;
    await this.checkStillEmpty();
    const waiting = new WaitingPeer(clock, { kind: damage === undefined ? 'empty' : 'damaged', id });
    deps.serveWaiting(waiting);
    const startMs = clock.nowMs();
    for (; ; await delay(clock, options.electionMs / 5)) {
      deps.checkWanted();
      await this.checkStillEmpty();
      const contacts = waiting.contacts();
      const repairs = await files.history.load();
      const view = await this.look(repairs, contacts);
      // Members that the flags do not name need this time to connect.
      const hasListened = !options.hasPeerPort || clock.nowMs() - startMs >= options.electionMs;
      const hopeless = this.findHopeless(view, failure);
      if (hopeless !== undefined && hasListened) throw hopeless;
      if (hopeless !== undefined) continue;
      const decision = await this.decide(view, repairs);
      if (decision.kind === 'wait') {
        const { clusterUrls: peerUrls } = decision;
        // The requests end when the others stop or remove this member, and its flags would then found a second cluster.
        if (peerUrls !== undefined) await files.remember({ peerUrls });
        const fields = { reason: decision.reason, ...(damage === undefined ? {} : { damage: damage.text }) };
        const advice = clock.nowMs() - startMs >= 10 * options.electionMs && { advice: 'Check the other members.' };
        if (hasListened) log.warn('waits, and changes nothing', { ...fields, ...advice });
        continue;
      }
      const isComplete = hasListened && waiting.contacts().every((url) => contacts.includes(url));
      if (decision.kind === 'form' && !isComplete) continue;
      deps.checkWanted();
      waiting.kind = 'starting';
      if (damage !== undefined) {
        const { snap, wal } = await files.setAside();
        log.record('repair', damage.text, { database: snap, log: wal });
      }
      if (decision.kind === 'form') log.record('form', decision.reason);
      else log.record('join', decision.reason, { 'local-member-id': decision.id });
      return decision;
    }
  }

  /** Tells whether {@link run} would find a place at once. */
  async canJoin(): Promise<boolean> {
    const { deps, id } = this;
    deps.serveWaiting(new WaitingPeer(deps.clock, { kind: 'damaged', id }));
    const repairs = await deps.files.history.load();
    const view = await this.look(repairs, []);
    const decision = decideStart(view);
    return decision.kind !== 'wait' && (await this.objectTo(decision, view, repairs)) === undefined;
  }

  /**
   * Another program may write the directory while this member waits. The others would form an empty cluster if this
   * member went on saying that it has no data.
   */
  private async checkStillEmpty(): Promise<void> {
    const { deps, options } = this;
    if (this.damage !== undefined) return;
    const state = await inspectDirectory(deps, options.layout);
    if (state.kind === 'incomplete') throw state.error;
    if (state.kind !== 'empty') throw new CodedError(restartCode, 'the directory has data now');
  }

  /** Asks all members that the flags or the directory name, or that have contacted this one. */
  private async look(repairs: Repairs, contacts: readonly string[]): Promise<StartView> {
    const { deps, options, damage, id } = this;
    const { advertisedUrls: advertised, initialUrls, flags, layout } = options;
    const { ownUrls: requested = [] } = repairs;
    const configured = [...advertised, ...initialUrls, ...requested];
    const all = await deps.diagnosis.survey([...repairs.peerUrls, ...configured, ...contacts]);
    const isSelf = (peer: Peer) => 'id' in peer && peer.id === id;
    // A machine may not reach its own address. Any other answer from there is that of a second process.
    const peers = all.filter((peer) => !isSelf(peer) && !(peer.kind === 'silent' && configured.includes(peer.url)));
    const answered = all.filter(isSelf).map(({ url }) => url);
    const initial = initialUrls.filter((url) => !peers.some((peer) => peer.url === url));
    const own = (await readInstanceRecord(deps.disk, layout)) ?? options.chosen;
    const listed = newestOf(membersOfOwnHistory(own, runningOf(peers)))?.members ?? [];
    const ownUrls = findOwnUrls(flags.name, { answered, advertised, initial, requested }, listed);
    // A repair that a crash has interrupted may leave no other sign of the cluster.
    const hasPast = repairs.timesMs.length + repairs.peerUrls.length > 0 || own?.instance.id !== undefined;
    return {
      flags,
      ownUrls,
      own,
      damage,
      isFounder: options.isFounder,
      hasPast,
      peers: peers.filter((peer) => peer.kind !== 'silent' || !ownUrls.includes(peer.url)),
      namedUrls: [...options.peerUrls, ...repairs.peerUrls].filter((url) => !ownUrls.includes(url)),
      obstacle: missingCredentials(deps, options),
    };
  }

  /** Returns the error that ends the start, where no wait can help. */
  private findHopeless({ peers, ownUrls, hasPast }: StartView, failure: unknown): unknown {
    const { damage, options } = this;
    if (damage !== undefined && peers.length === 0)
      return (
        failure ??
        new CodedError('member/no-repair', `no other member is known that could repair this one: ${damage.text}`)
      );
    const isListed = runningOf(peers).some(({ members }) => memberAt(members, ownUrls) !== undefined);
    return isListed || hasPast ? undefined : options.flagsError;
  }

  /** The start has tried the repairs that need no other member, and `decideStart` has proven the history. */
  private async objectToReplacing({ own, peers }: StartView): Promise<string | undefined> {
    const running = membersOfOwnHistory(own, runningOf(peers));
    if (!(await this.deps.diagnosis.hasMajority(running))) return 'no member confirms that the cluster has a majority';
    const isStuck = running.some(({ status }) => status?.lacksWorkingVoters === true);
    return isStuck ? 'the leader reports that no majority of the voters works' : undefined;
  }

  /**
   * Tells whether a member that the cluster does not list must stay out. Its intact files would keep it out too. A
   * member that has requested its own removal has recorded that request.
   */
  private wasRemovedAsDead({ damage, ownUrls }: Repairs): boolean {
    const hasRequested = damage !== undefined && ownUrls !== undefined;
    return this.options.deadAfterMs !== undefined && this.damage !== undefined && !hasRequested;
  }

  /** Returns why the member must not take the place yet. */
  private async objectTo(decision: StartDecision, view: StartView, repairs: Repairs): Promise<string | undefined> {
    const { damage } = this;
    const { files } = this.deps;
    if (decision.kind === 'ask' && decision.replaces === 0n && this.wasRemovedAsDead(repairs))
      return `the cluster lists no member at ${view.ownUrls}, so it may have replaced this member as a dead voter. To join again, ${recoverAdvice.rejoin(decision.leader.url)}`;
    const pauseMs = damage === undefined ? 0 : files.pauseMs(repairs);
    if (pauseMs > 0) {
      const next = `the next one is in ${formatDuration(1000 * Math.ceil(pauseMs / 1000))}, or after ${files.history.path} is deleted`;
      return `this member has needed too many repairs, or their record is unreadable, so its disk may be failing; ${next}`;
    }
    const objection = damage && (await this.objectToReplacing(view));
    // A request may remove the voter, which nothing undoes.
    const replacesVoter = decision.kind === 'ask' && decision.replaces > 0n;
    return objection ?? (damage !== undefined || replacesVoter ? files.findObstacle() : undefined);
  }

  /** Carries out the requests that a decision needs. */
  private async decide(view: StartView, repairs: Repairs): Promise<Exclude<StartDecision, { kind: 'ask' }>> {
    const { deps, options, damage, id } = this;
    const { files } = deps;
    const decision = decideStart(view);
    if (decision.kind === 'wait' || decision.kind === 'form') return decision;
    const objection = await this.objectTo(decision, view, repairs);
    if (objection !== undefined) return { kind: 'wait', reason: objection };
    if (decision.kind === 'resume') return decision;
    const { leader, replaces } = decision;
    const { clusterId, instance } = leader;
    const ownUrls = view.ownUrls.toSorted();
    // Once the leader has the request, the old id may be gone, and no member contacts this one any more.
    const isRecorded = repairs.damage?.text === damage?.text && String(repairs.ownUrls) === String(ownUrls);
    if ((damage !== undefined || replaces !== 0n) && !isRecorded) {
      const peerUrls = leader.members.flatMap((member) => member.peerUrls);
      await files.remember({ damage, peerUrls, ownUrls });
    }
    const reason = damage?.text ?? 'its directory is empty';
    const request = {
      kind: 'admit',
      clusterId,
      id,
      replaces,
      name: options.flags.name,
      peerUrls: ownUrls,
      reason,
    } as const;
    const response = await deps.client.change(leader.url, request, 10 * options.electionMs);
    if (response?.kind === 'forbidden' || response?.kind === 'keep-id')
      return this.decide({ ...view, obstacle: response.reason }, repairs);
    if (response?.kind !== 'done') return { kind: 'wait', reason: response?.reason ?? 'the leader has changed' };
    const admitted = {
      kind: 'resume',
      clusterId,
      instance: instance?.id === undefined ? undefined : instance,
      id,
      members: response.members,
      isForming: false,
    } as const;
    return { ...admitted, reason: 'the leader has added this member as a learner' };
  }
}
