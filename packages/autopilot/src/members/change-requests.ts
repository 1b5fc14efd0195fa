import type { MemberInfo } from '@quorate/api';
import { emptyBytes } from '@quorate/base';
import type { ConfChange } from '@quorate/raft';
import { ConfChangeKind, encodeMember, encodePromotion } from '@quorate/state-machine';
import type { ActionLog } from '../actions.ts';
import type { AutopilotDeps, AutopilotOptions, PilotedMember } from '../contract.ts';
import type { AutopilotClient, ChangeRequest, ChangeResponse } from '../protocol.ts';
import { refuseSender } from './credentials.ts';
import { type ChangeDecision, decideChange } from './decide-change.ts';
import { missingVoters } from './working-majority.ts';

export interface ChangeRequestsDeps extends AutopilotDeps {
  readonly member: PilotedMember;
  readonly client: AutopilotClient;
  readonly log: ActionLog;
}

export interface ChangeRequestsOptions extends AutopilotOptions {
  readonly learnersMax: number;
}

const later = (reason: string): ChangeResponse => ({ kind: 'later', reason });

/**
 * Carries out, on the leader, the changes that other members request for themselves. It keeps nothing between two
 * requests.
 */
export class ChangeRequests {
  private readonly deps: ChangeRequestsDeps;
  private readonly options: ChangeRequestsOptions;
  private isBusy = false;

  constructor(deps: ChangeRequestsDeps, options: ChangeRequestsOptions) {
    this.deps = deps;
    this.options = options;
  }

  async handle(request: ChangeRequest & { readonly signature: string }): Promise<ChangeResponse> {
    const { member, log } = this.deps;
    const reason = refuseSender(this.deps, { ...this.options, isAuthEnabled: member.isAuthEnabled() }, request);
    if (reason !== undefined) {
      log.warn('refuses a change of the members', { reason });
      return { kind: 'forbidden', reason };
    }
    if (request.clusterId !== member.clusterId) return later('the leader belongs to another cluster');
    if (!member.raft.isLeader) return later('the leader has changed');
    if (this.isBusy) return later('the leader is changing another member');
    this.isBusy = true;
    try {
      return await this.pursue(request, member.raft.term);
    } finally {
      this.isBusy = false;
    }
  }

  private async pursue(request: ChangeRequest, term: number): Promise<ChangeResponse> {
    const { member } = this.deps;
    const { cluster } = member;
    const [isSenderAtUrls, permanentIds] = await Promise.all([
      this.isSenderAtUrls(request),
      this.findPermanentLearners(request),
    ]);
    for (;;) {
      // The sender runs no voter, so the majority that confirms this is one without its former self.
      if (!(await member.catchUp())) return later('the leader has no majority');
      const view = { members: cluster.members, isRemoved: cluster.isRemoved(request.id), isSenderAtUrls, permanentIds };
      const decision = decideChange({ ...view, learnersMax: this.options.learnersMax }, request);
      if ('reason' in decision) return decision;
      if (decision.kind === 'done') return { kind: 'done', members: cluster.members };
      const obstacle = this.findObstacle(decision, request);
      if (obstacle !== undefined) return later(obstacle);
      if (!(await this.carryOut(decision, request, term))) return later('the change was not applied in time');
    }
  }

  /** A change that cannot commit stays in the log, and takes effect when its reason may be gone. */
  private findObstacle(decision: ChangeDecision, { id }: ChangeRequest): string | undefined {
    const { member } = this.deps;
    // A learner applies entries before it has stored them, so it keeps up even if its disk hangs.
    if (decision.kind === 'promote' && !member.isWorking(id)) return 'the learner does not respond or store entries';
    return missingVoters(member, decision.kind === 'remove' ? decision.id : undefined);
  }

  /**
   * A mistyped URL must not reach the log, and a second process with the flags of a running member must not remove it.
   */
  private async isSenderAtUrls(request: ChangeRequest): Promise<boolean> {
    if (request.kind !== 'admit') return false;
    const ask = (url: string) => this.deps.client.status(url, 2 * this.options.electionMs).catch(() => undefined);
    const found = (await Promise.all(request.peerUrls.map(ask))).filter((status) => status !== undefined);
    return found.length > 0 && found.every(({ kind, id }) => kind !== 'member' && id === request.id);
  }

  /** A learner that does not respond may be one that is joining. */
  private async findPermanentLearners(request: ChangeRequest): Promise<bigint[]> {
    if (request.kind !== 'admit' || request.replaces === 0n) return [];
    const isPermanent = (url: string) =>
      this.deps.client.status(url, 2 * this.options.electionMs).then(
        (status) => status === undefined || (status.kind === 'member' && status.staysLearner === true),
        () => false,
      );
    const ask = async ({ id, peerUrls }: MemberInfo) =>
      (await Promise.all(peerUrls.map(isPermanent))).includes(true) ? [id] : [];
    return (await Promise.all(this.deps.member.cluster.members.filter(({ isLearner }) => isLearner).map(ask))).flat();
  }

  private carryOut(decision: ChangeDecision, request: ChangeRequest, term: number): Promise<boolean> {
    const { member, log } = this.deps;
    const { id } = request;
    const change = (type: ConfChange['type'], nodeId: bigint, context: Uint8Array) =>
      member.changeAsLeader({ type, nodeId, context }, term);
    if (request.kind === 'promote') {
      log.record('promote', 'it keeps up, and its data equals that of the majority', { 'member-id': id });
      return change(ConfChangeKind.addNode, id, encodePromotion(id));
    }
    const { name, peerUrls, reason } = request;
    if (decision.kind === 'remove') {
      log.record('remove', reason, { 'member-id': decision.id, name });
      return change(ConfChangeKind.removeNode, decision.id, emptyBytes);
    }
    log.record('add', reason, { 'member-id': id, name, 'peer-urls': peerUrls });
    const learner = { id, name: '', peerUrls, clientUrls: [], isLearner: true };
    return change(ConfChangeKind.addLearnerNode, id, encodeMember(learner));
  }
}
