import type { MemberInfo } from '@quorate/api';
import { noMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { ActionLog } from '../actions.ts';
import { DeadVoters, type DeadVotersDeps } from '../members/dead-voters.ts';
import { AutopilotClient, encodeMessage } from '../protocol.ts';
import { urlOf } from './autopilot-fixture.ts';

const electionMs = 1_000;
export const deadAfterElections = 20;

/** Members that look for dead voters. They share one member list, and member 1 leads at first. */
export class DeadVotersFixture {
  /** Each entry names two members that do not reach each other, the lower id first. */
  cuts: string[] = [];
  readonly withoutFlag: number[] = [];
  /** The disks of these members hang. */
  readonly hanging: number[] = [];
  isDisputed = false;
  commits = true;
  requestCount = 0;
  /** The members whose removal a leader has proposed. */
  readonly removals: number[] = [];
  readonly reasons: { name: unknown; reason: string }[] = [];
  private readonly clock = new ManualClock();
  private readonly running = new Map<number, DeadVoters>();
  private members: MemberInfo[] = [];
  private leader = { id: 1, term: 1 };

  static async start(voters: number): Promise<DeadVotersFixture> {
    const cluster = new DeadVotersFixture();
    for (let id = 1; id <= voters; id++) cluster.add(id, {});
    await cluster.advance(2);
    return cluster;
  }

  /** The reason of the last warning. */
  get reason(): string {
    return this.reasons.at(-1)?.reason ?? '';
  }

  async advance(elections: number): Promise<void> {
    for (let i = 0; i < elections; i++) {
      for (const deadVoters of this.running.values()) await deadVoters.check();
      this.clock.advance(electionMs);
    }
  }

  /** Adds a member, or changes its entry. */
  join(id: number, fields: Partial<MemberInfo> = {}): Promise<void> {
    this.add(id, fields);
    return this.advance(2);
  }

  kill(...ids: number[]): Promise<void> {
    for (const id of ids) this.running.delete(id);
    return this.advance(2);
  }

  restart(...ids: number[]): Promise<void> {
    for (const id of ids) this.run(id);
    return this.advance(2);
  }

  /** @returns the peer URLs of the removed member */
  remove(id: number): readonly string[] {
    this.members = this.members.filter((member) => member.id !== BigInt(id));
    this.running.delete(id);
    return [urlOf(id)];
  }

  elect(id: number): void {
    this.leader = { id, term: this.leader.term + 1 };
  }

  private add(id: number, fields: Partial<MemberInfo>): void {
    const member = { id: BigInt(id), name: `m${id}`, isLearner: false, peerUrls: [urlOf(id)], clientUrls: ['client'] };
    this.members = [...this.members.filter((other) => other.id !== member.id), { ...member, ...fields }];
    if (!this.running.has(id)) this.run(id);
  }

  private reaches(from: number, to: number): boolean {
    return this.running.has(to) && !this.cuts.includes([from, to].toSorted().join(' '));
  }

  private run(own: number): void {
    const { clock } = this;
    const autopilot = async (url: string) => {
      this.requestCount++;
      const id = this.members.find(({ peerUrls }) => peerUrls.includes(url))?.id ?? 0n;
      if (!this.reaches(own, Number(id))) throw new Error('no response');
      const silences = this.withoutFlag.includes(Number(id)) ? undefined : this.running.get(Number(id))?.report();
      return encodeMessage({ kind: 'member', id, leader: 1n, appliedIndex: 1, revision: 1, silences });
    };
    const log = new ActionLog({ clock, metrics: noMetrics, logger: silentLogger });
    log.warn = (_, { name, reason }) => void this.reasons.push({ name, reason: String(reason) });
    const client = new AutopilotClient({ autopilot }, undefined);
    const deps = {
      clock,
      client,
      log,
      member: this.memberOf(own),
      isDisputed: () => this.isDisputed,
      isStopped: () => false,
    };
    this.running.set(own, new DeadVoters(deps, { electionMs, deadAfterMs: deadAfterElections * electionMs }));
  }

  private memberOf(own: number): DeadVotersDeps['member'] {
    const now = () => ({ members: this.members, leader: this.leader });
    const isConnected = (id: bigint) => Number(id) !== own && this.reaches(own, Number(id));
    return {
      memberId: BigInt(own),
      get raft() {
        const { id, term } = now().leader;
        return { leader: BigInt(id), isLeader: id === own, term };
      },
      get cluster() {
        const { members } = now();
        const voters = members.filter(({ isLearner }) => !isLearner);
        const member = (id: bigint) => members.find((one) => one.id === id);
        return { members, voters, member, isRemoved: () => false, version: '3.6.0' };
      },
      isConnected,
      isWorking: (id) => Number(id) === own || (isConnected(id) && !this.hanging.includes(Number(id))),
      catchUp: async () => this.reaches(own, this.leader.id),
      changeAsLeader: async ({ nodeId }) => {
        this.removals.push(Number(nodeId));
        if (this.commits) this.remove(Number(nodeId));
        return this.commits;
      },
    };
  }
}
