import { withTimeout } from '@quorate/base';
import type { Admission, InstanceSource, PeerSender } from '@quorate/rafthttp';
import { hasServed } from '@quorate/state-machine';
import { areCompatible, instanceFromText, instanceText } from '@quorate/storage';
import { compareEntries } from './entry-samples.ts';
import type { FormerMembers } from './former-members.ts';
import type { InstanceDeps, InstanceMonitor } from './instance-monitor.ts';
import { decodeInstanceRequest, encodeInstanceMessage, type InstanceReport } from './instance-protocol.ts';

export interface InstanceHandlerDeps extends InstanceDeps {
  readonly monitor: Pick<InstanceMonitor, 'refused' | 'objectsTo'>;
  readonly formerMembers: Pick<FormerMembers, 'notice' | 'tellSender'>;
  readonly copyCheck?: {
    readonly processId: bigint | undefined;
    knownUrls(memberId: bigint): readonly string[];
    hasStreamTo(memberId: bigint): boolean;
  };
  readonly raft: InstanceDeps['raft'] & { matchOf(id: bigint): number | undefined };
}

/** Decides which requests of other members this one serves, and answers their questions about its instance. */
export class InstanceHandler implements InstanceSource {
  private readonly deps: InstanceHandlerDeps;
  private readonly electionMs: number;

  constructor(deps: InstanceHandlerDeps, { electionMs }: { readonly electionMs: number }) {
    this.deps = deps;
    this.electionMs = electionMs;
  }

  text(): string {
    return instanceText(this.deps.instance.current);
  }

  met(sender: PeerSender): void {
    this.deps.successors.met(sender);
  }

  check(text: string, sender: PeerSender | undefined): Admission {
    const { instance, cluster, monitor } = this.deps;
    const other = instanceFromText(text);
    if (other === undefined) return 'refused';
    if (areCompatible(instance.current, other)) return 'admitted';
    // A former member records the notice, whereas it would forget a removal at its next start.
    if (this.deps.formerMembers.tellSender(other, sender?.urls ?? [])) return 'refused';
    // Raft's routes tell such a member that it was removed. Otherwise those that --force-new-cluster has removed would
    // continue.
    const mayBeFormer =
      other.id === undefined ? other.origin !== 'restored' : instance.record.formerIds.includes(other.id);
    if (sender !== undefined && mayBeFormer && cluster.isRemoved(sender.id)) return 'admitted';
    monitor.refused(sender?.urls ?? []);
    const mayAdopt = (other.id === undefined) !== (instance.current.id === undefined);
    return mayAdopt && !monitor.objectsTo(other) ? 'later' : 'refused';
  }

  /** @throws CodedError peer/bad-message */
  async handle(text: string): Promise<string> {
    const { instance, monitor, cluster, clusterId, memberId, appliedIndex, revision, copyCheck } = this.deps;
    const request = decodeInstanceRequest(text);
    this.deps.successors.heard(request);
    const hasCaughtUp = request.catchesUp && (await this.catchUpInTime());
    // An id from an applied entry must not be missing in the report.
    await instance.whenSaved();
    const { id } = instance.current;
    if (id !== undefined && id === request.instance.id) instance.confirm(request.memberId);
    return encodeInstanceMessage({
      ...this.deps.formerMembers.notice(),
      clusterId,
      memberId,
      hasCaughtUp,
      appliedIndex: appliedIndex(),
      revision: revision(),
      instance: instance.current,
      standing: this.standingOf(request.memberId),
      log: compareEntries(this.deps, request.samples),
      objects: monitor.objectsTo(request.instance),
      last: this.deps.lastEntry(),
      isSuccessor: instance.record.formerIds.includes(request.instance.id ?? ''),
      acknowledgedIndex: this.deps.raft.matchOf(request.memberId),
      processId: copyCheck?.processId,
      clientUrls: cluster.member(request.memberId)?.clientUrls,
      knownUrls: copyCheck?.knownUrls(request.memberId),
      isConnected: copyCheck?.hasStreamTo(request.memberId) === true,
    });
  }

  private async catchUpInTime(): Promise<boolean> {
    const { clock, raft, catchUp } = this.deps;
    return raft.leader !== 0n && withTimeout(clock, this.electionMs, catchUp(), () => false);
  }

  private standingOf(id: bigint): InstanceReport['standing'] {
    const { instance, cluster } = this.deps;
    if (cluster.isRemoved(id)) return 'removed';
    if (instance.record.confirmedIds.includes(id)) return 'confirmed';
    const member = cluster.member(id);
    return member === undefined ? 'unlisted' : hasServed(member) ? 'served' : 'unserved';
  }
}
