import { DecodeError } from '@quorate/api';
import { type CodedError, type Damage, findDamage, hasCode } from '@quorate/base';
import { type InspectionDeps, memberAt, recoverAdvice } from '@quorate/recovery';
import { LogStatusFile } from '@quorate/replica/core';
import type { DataDirectoryLayout } from '@quorate/storage';
import { catchUpPeer } from '../catch-up-peer.ts';
import type { AutopilotDeps, AutopilotOptions } from '../contract.ts';
import type { AutopilotClient } from '../protocol.ts';
import { isLeader } from './decide-start.ts';
import { type Peer, runningOf, survey } from './survey.ts';

export type DiagnosisDeps = AutopilotDeps & InspectionDeps;

export interface DiagnosisOptions extends AutopilotOptions {
  readonly flags: { readonly name: string };
  readonly layout: DataDirectoryLayout;
  readonly advertisedUrls: readonly string[];
  /** The URLs of this member in `--initial-cluster`. */
  readonly initialUrls: readonly string[];
  /** The configured URLs of the other members. */
  readonly peerUrls: readonly string[];
}

export interface FailedMember {
  readonly id: bigint;
  /** The peer URLs of the other members that it knew last. */
  readonly knownUrls: readonly string[];
  /** Asks the members at these URLs whether it has committed entries that they lack. */
  readonly hasForked: (urls: readonly string[]) => Promise<boolean>;
}

/** Finds out what is wrong with the files of a member, and in which state the others are. It changes nothing. */
export class Diagnosis {
  private readonly deps: DiagnosisDeps;
  private readonly options: DiagnosisOptions;
  private readonly client: AutopilotClient;

  constructor(deps: DiagnosisDeps, options: DiagnosisOptions, client: AutopilotClient) {
    this.deps = deps;
    this.options = options;
    this.client = client;
  }

  /** Returns the damage that an error shows, and throws any other error. */
  async damageOf(error: unknown, failed?: FailedMember): Promise<Damage> {
    if (hasCode(error, 'member/removed')) return this.damageOfRemoved(error as CodedError, failed);
    if (error instanceof DecodeError) return { kind: 'unusable', text: error.message };
    const damage = findDamage(error);
    if (damage === undefined) throw error;
    return damage.place === undefined ? damage : { ...damage, text: `damaged ${damage.place}: ${damage.text}` };
  }

  /** A member that an operator has removed stays away. Only one whose id an earlier repair has replaced is damaged. */
  private async damageOfRemoved(error: CodedError, failed: FailedMember | undefined): Promise<Damage> {
    const { deps, options } = this;
    const { kind } = await new LogStatusFile(deps.disk, options.layout).load();
    if (kind !== 'complete')
      return { kind: 'unusable', text: 'this member has started under an id that the cluster no longer has' };
    const knownUrls = this.withoutOwn(failed?.knownUrls ?? (error.data as readonly string[] | undefined) ?? []);
    const leader = runningOf(await this.surveyOthers(knownUrls)).find(isLeader);
    // Another member may have taken over one of the URLs. A member that has never started has no name.
    const namesakes = leader?.members.filter(({ name }) => name === options.flags.name || name === '') ?? [];
    const listed = memberAt(namesakes, this.ownUrls);
    if (listed !== undefined && listed.id !== failed?.id)
      return { kind: 'different', text: 'the directory is from before an earlier repair of this member' };
    deps.logger.warn('autopilot leaves a removed member out', {
      evidence:
        leader === undefined
          ? 'No leader responds, so it is unknown whose data is newer.'
          : `The leader at ${leader.url} has revision ${leader.status?.revision}, and does not list this member.`,
      advice: `To join again, ${leader === undefined ? recoverAdvice.compare : recoverAdvice.rejoin(leader.url)}`,
    });
    throw error;
  }

  survey(moreUrls: readonly string[], skippedUrls: readonly string[] = []): Promise<Peer[]> {
    const { peerUrls, electionMs } = this.options;
    const deps = { peerClient: this.deps.peerClient, client: this.client, skippedUrls, timeoutMs: 2 * electionMs };
    return survey(deps, [...peerUrls, ...moreUrls]);
  }

  surveyOthers(moreUrls: readonly string[]): Promise<Peer[]> {
    return this.survey(moreUrls, this.ownUrls);
  }

  withoutOwn(urls: readonly string[]): string[] {
    return [...new Set(urls)].filter((url) => !this.ownUrls.includes(url));
  }

  private get ownUrls(): string[] {
    return [...this.options.advertisedUrls, ...this.options.initialUrls];
  }

  hasMajority(peers: readonly Peer[]): Promise<boolean> {
    const { peerClient } = this.deps;
    const timeoutMs = 2 * this.options.electionMs;
    const confirm = ({ url }: Peer) => catchUpPeer(peerClient, url, timeoutMs).then(() => true);
    return Promise.any(runningOf(peers).map(confirm)).catch(() => false);
  }
}
