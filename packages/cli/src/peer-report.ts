import { type Clock, type LogFields, memberWarnings, quorumOf, repeat, type Timer } from '@quorate/base';
import type { MemberInfo } from '@quorate/state-machine';
import { listed } from '@quorate/text-formats';
import type { OpenedMember } from 'quorate';
import { tolerance } from './quorum-text.ts';

type Peer = Pick<MemberInfo, 'id' | 'name' | 'peerUrls' | 'isLearner'>;

const checkIntervalMs = 1_000;

/** A member repeats these warnings for each connection while another member does not run. */
const aboutConnections: readonly string[] = [
  memberWarnings.probeFailed,
  memberWarnings.peerUrlUnreachable,
  memberWarnings.versionUnknown,
  memberWarnings.streamLost,
  memberWarnings.streamClosed,
  memberWarnings.peerInactive,
];

/** A member that has never started has no name yet. */
export const describeMember = ({ id, name, peerUrls }: Peer): string =>
  `${name || id.toString(16)} (${peerUrls.join(', ')})`;

/** Tells a person which members are not connected, whenever that changes. */
export class PeerReport {
  private readonly clock: Clock;
  private readonly write: (text: string) => void;
  private member: OpenedMember | undefined;
  private timer: Timer | undefined;
  private isReady = false;
  private lastText = '';
  /** The last error of the probe for each member that is not connected. */
  private readonly errors = new Map<bigint, string>();
  /** The members whose clocks the report has named. */
  private readonly drifting = new Set<bigint>();

  constructor(clock: Clock, write: (text: string) => void) {
    this.clock = clock;
    this.write = write;
  }

  /** A member that the autopilot has restarted replaces the earlier one. */
  follow(member: OpenedMember): void {
    this.member = member;
    this.timer ??= repeat(this.clock, checkIntervalMs, () => this.check());
  }

  ready(): void {
    this.isReady = true;
    this.lastText = '';
  }

  /** A member that stops closes its connections, which says nothing about the other members. */
  stop(): void {
    this.timer?.cancel();
  }

  /** Returns true if the report replaces this warning. */
  absorbs(message: string, fields: LogFields = {}): boolean {
    if (this.member === undefined) return false;
    if (message === memberWarnings.publishFailed) return !this.isReady && this.lastText !== '';
    const { 'remote-peer-id': id, error } = fields;
    if (message === memberWarnings.clockDrift && typeof id === 'bigint') {
      this.reportDrift(this.member, id, fields['clock-drift']);
      return true;
    }
    // A refused connection is the normal sign of a member that does not run.
    if (message === memberWarnings.probeFailed && typeof id === 'bigint') {
      if (String(error).includes('ECONNREFUSED')) this.errors.delete(id);
      else this.errors.set(id, String(error));
    }
    return aboutConnections.includes(message);
  }

  private reportDrift({ cluster }: OpenedMember, id: bigint, drift: unknown): void {
    const peer = cluster.members.find((member) => member.id === id);
    if (peer === undefined || this.drifting.has(id)) return;
    this.drifting.add(id);
    this.write(`The clock of ${describeMember(peer)} differs from this clock by ${drift}. Synchronize the clocks.`);
  }

  private check(): void {
    const { member, errors } = this;
    if (member === undefined) return;
    const { members } = member.cluster;
    const absent = members.filter(({ id }) => !member.isConnectedTo(id));
    for (const id of errors.keys()) if (!absent.some((peer) => peer.id === id)) errors.delete(id);
    const voters = members.filter(({ isLearner }) => !isLearner).length;
    const connected = voters - absent.filter(({ isLearner }) => !isLearner).length;
    const notWorking = members.filter(
      ({ id, isLearner }) => !isLearner && member.isConnectedTo(id) && !member.isWorking(id),
    ).length;
    const text = this.describe(absent, connected, voters, notWorking);
    if (text === this.lastText) return;
    this.lastText = text;
    if (text !== '') this.write(text);
    else if (this.isReady) this.write(`All members are connected. ${tolerance(connected, voters)}`);
  }

  private describe(absent: readonly Peer[], connected: number, voters: number, notWorking: number): string {
    const count = tolerance(connected, voters, notWorking);
    if (absent.length === 0) return this.isReady && notWorking > 0 ? count : '';
    const names = listed(absent.map(describeMember).sort());
    const errors = absent.flatMap(({ id, name }) =>
      this.errors.has(id) ? ` ${name || id.toString(16)}: ${this.errors.get(id)}.` : [],
    );
    if (this.isReady) return `No connection to ${names}. ${count}${errors.join('')}`;
    if (connected >= quorumOf(voters)) return '';
    return `Waiting for ${names}. The cluster needs ${quorumOf(voters)} of its ${voters} voting members.${errors.join('')}`;
  }
}
