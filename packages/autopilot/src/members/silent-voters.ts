import type { MemberInfo } from '@quorate/api';
import { memberAt } from '@quorate/recovery';
import type { AutopilotDeps, AutopilotOptions, PilotedMember } from '../contract.ts';
import type { AutopilotClient, SilenceReport } from '../protocol.ts';

export interface SilentVotersDeps extends Pick<AutopilotDeps, 'clock'> {
  readonly member: Pick<PilotedMember, 'memberId' | 'cluster' | 'catchUp' | 'isConnected'>;
  readonly client: Pick<AutopilotClient, 'status'>;
}

type SilentVotersOptions = Pick<AutopilotOptions, 'electionMs'>;

/** What this member knows about another voter. After its start, it knows nothing. */
type Contact =
  /** This member has reached the voter, and has not confirmed a silence with a current member list since. */
  | { readonly kind: 'reached' }
  /** No member has reported a contact after `sinceMs`. The cluster had `votersMin` voters then. */
  | { readonly kind: 'silent'; readonly sinceMs: number; readonly votersMin: number };

/** The result of a request to another member. */
export type Witness =
  | { readonly kind: 'silent' }
  /** A process responds at the member's URLs. It has no data, runs etcd, or does not look for dead voters. */
  | { readonly kind: 'responds' }
  | { readonly kind: 'reports'; readonly silences: readonly SilenceReport[]; readonly atMs: number };

/** A removed voter that repairs itself is listed as a learner within this number of election timeouts. */
const returnElections = 10;

/**
 * Knows since when no member reaches a voter, and how many voters the cluster had then. The members exchange this
 * knowledge, so it outlasts a change of the leader and the restart of a member. Where two members disagree, the shorter
 * time and the higher number count.
 */
export class SilentVoters {
  private readonly deps: SilentVotersDeps;
  private readonly options: SilentVotersOptions;
  private readonly contacts = new Map<bigint, Contact>();
  private lastVoters: readonly MemberInfo[] = [];
  /** Removed voters that were not dead, and may return with a new id. */
  private returning: { readonly peerUrls: readonly string[]; readonly removedMs: number }[] = [];

  constructor(deps: SilentVotersDeps, options: SilentVotersOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Leaves out the voters about which this member knows nothing. */
  report(): SilenceReport[] {
    const { clock, member } = this.deps;
    const votersNow = this.countVoters();
    return member.cluster.voters.flatMap(({ id }) => {
      const contact = this.contacts.get(id);
      if (contact?.kind === 'reached' || member.isConnected(id)) return { id, silentMs: 0, votersMin: votersNow };
      if (contact === undefined) return [];
      return { id, silentMs: Math.max(1, Math.floor(clock.nowMs() - contact.sinceMs)), votersMin: contact.votersMin };
    });
  }

  /**
   * Updates the knowledge, and returns the responses of the others. It sends nothing while all voters are connected.
   */
  async update(): Promise<ReadonlyMap<bigint, Witness>> {
    const { member } = this.deps;
    const isOther = ({ id }: MemberInfo) => id !== member.memberId;
    const isWhole = member.cluster.voters.filter(isOther).every(({ id }) => member.isConnected(id));
    const asked = isWhole ? [] : member.cluster.members.filter(isOther);
    const [isCurrent, witnesses] = await Promise.all([
      !isWhole && member.catchUp(),
      Promise.all(asked.map(async (other) => [other.id, await this.ask(other)] as const)).then((all) => new Map(all)),
    ]);
    const votersNow = this.countVoters();
    for (const { id } of member.cluster.voters.filter(isOther)) {
      const witness = witnesses.get(id);
      if (member.isConnected(id) || (witness !== undefined && witness.kind !== 'silent'))
        this.contacts.set(id, { kind: 'reached' });
      else if (witness !== undefined) this.merge(id, [...witnesses.values()], votersNow, isCurrent);
    }
    return witnesses;
  }

  /** @param isCurrent this member has the current member list. Only then can it tell the number of voters. */
  private merge(id: bigint, witnesses: readonly Witness[], votersNow: number, isCurrent: boolean): void {
    const own = this.contacts.get(id);
    const known = witnesses.flatMap((witness) => {
      const report = witness.kind === 'reports' && witness.silences.find((silence) => silence.id === id);
      if (!report) return [];
      const votersMin = Math.max(report.votersMin, report.silentMs === 0 ? votersNow : 0);
      return { sinceMs: witness.atMs - report.silentMs, votersMin };
    });
    if (own?.kind === 'silent') known.push(own);
    else if (own?.kind === 'reached' || known.length === 0) {
      if (!isCurrent) return;
      known.push({ sinceMs: this.deps.clock.nowMs(), votersMin: votersNow });
    }
    this.contacts.set(id, {
      kind: 'silent',
      sinceMs: Math.max(...known.map(({ sinceMs }) => sinceMs)),
      votersMin: Math.max(...known.map(({ votersMin }) => votersMin)),
    });
  }

  /** Counts a voter that repairs itself too. Otherwise its promotion would look like that of a replacement. */
  private countVoters(): number {
    const { clock, member } = this.deps;
    const { voters, members } = member.cluster;
    const nowMs = clock.nowMs();
    for (const { id, peerUrls } of this.lastVoters) {
      if (voters.some((voter) => voter.id === id)) continue;
      const contact = this.contacts.get(id);
      const wasReplaced = contact?.kind === 'silent' && voters.length >= contact.votersMin;
      if (contact !== undefined && !wasReplaced) this.returning.push({ peerUrls, removedMs: nowMs });
      this.contacts.delete(id);
    }
    this.lastVoters = voters;
    this.returning = this.returning.filter(
      ({ peerUrls, removedMs }) =>
        memberAt(members, peerUrls)?.isLearner ?? nowMs - removedMs < returnElections * this.options.electionMs,
    );
    return voters.length + this.returning.length;
  }

  private async ask({ id, peerUrls }: MemberInfo): Promise<Witness> {
    const { clock, client } = this.deps;
    const askAt = (url: string) =>
      client.status(url, this.options.electionMs).then(
        (status): Witness => {
          if (status?.kind !== 'member') return { kind: 'responds' };
          if (status.id !== id) return { kind: 'silent' };
          const { silences } = status;
          return silences === undefined ? { kind: 'responds' } : { kind: 'reports', silences, atMs: clock.nowMs() };
        },
        (): Witness => ({ kind: 'silent' }),
      );
    const results = await Promise.all(peerUrls.map(askAt));
    const find = (wanted: Witness['kind']) => results.find(({ kind }) => kind === wanted);
    return find('reports') ?? find('responds') ?? { kind: 'silent' };
  }
}
