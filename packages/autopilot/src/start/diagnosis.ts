import { type Disk, hasCode } from '@quorate/base';
import { LogStatusFile } from '@quorate/replica/core';
import { type DataDirectoryLayout, inspectDatabase } from '@quorate/storage';
import { catchUpPeer } from '../catch-up-peer.ts';
import type { AutopilotDeps, AutopilotOptions } from '../contract.ts';
import type { AutopilotClient } from '../protocol.ts';
import { isLeader, memberAt } from './decide-start.ts';
import { type Peer, survey } from './survey.ts';

export interface DiagnosisDeps extends AutopilotDeps {
  readonly disk: Disk;
  /** Returns the finding if an error of the member means that its files are damaged or outdated. */
  readonly describeDamage: (error: unknown) => string | undefined;
}

export interface DiagnosisOptions extends AutopilotOptions {
  readonly layout: DataDirectoryLayout;
  readonly ownUrls: readonly string[];
  /** The configured URLs of the other members. */
  readonly peerUrls: readonly string[];
}

export interface FailedMember {
  readonly id: bigint;
  /** The peer URLs of the members that it knew last. */
  readonly knownUrls: readonly string[];
}

/** A crash during the first start can leave a database of up to this size half written. The next start writes it again. */
const newDatabaseBytes = 16 * 1024;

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

  /** Returns the text of an error that a repair mends, and throws any other. */
  async damageOf(error: unknown, failed?: FailedMember): Promise<string> {
    const { deps, options } = this;
    const askOthers = () => this.survey(failed?.knownUrls ?? [], options.ownUrls);
    // Without a majority of the old cluster, an operator is in the middle of a restore.
    if (hasCode(error, 'member/old-cluster') && !(await this.hasMajority(await askOthers()))) throw error;
    const damage = deps.describeDamage(error);
    if (damage !== undefined) return damage;
    if (!hasCode(error, 'member/removed')) throw error;
    // A member that an operator has removed stays away. These two have an id that an earlier repair has replaced.
    const { kind } = await new LogStatusFile(deps.disk, options.layout).load();
    if (kind !== 'complete') return 'this member has started under an id that the cluster no longer has';
    const leader = (await askOthers()).filter((peer) => peer.kind === 'member').find(isLeader);
    const listed = memberAt(leader?.members ?? [], options.ownUrls);
    if (listed !== undefined && listed.id !== failed?.id)
      return 'the directory is from before an earlier repair of this member';
    deps.logger.warn('autopilot leaves a removed member out', {
      advice:
        'To join again, move the directory aside. Keep it if --force-new-cluster has removed this member: it may have writes that the cluster lacks',
    });
    throw error;
  }

  async findDatabaseWithoutLog(): Promise<string | undefined> {
    const { database, wal } = this.options.layout;
    if (!(await this.deps.disk.exists(database))) return undefined;
    const file = await this.deps.disk.open(database);
    const isSmall = file.size() <= newDatabaseBytes;
    await file.close();
    try {
      if ((await inspectDatabase(this.deps, database)).consistentIndex === 0) return undefined;
      return `${database} has entries, but ${wal} has no log`;
    } catch (error) {
      return isSmall ? undefined : this.damageOf(error);
    }
  }

  survey(moreUrls: readonly string[], skippedUrls: readonly string[] = []): Promise<Peer[]> {
    const { peerUrls, electionMs } = this.options;
    const deps = { peerClient: this.deps.peerClient, client: this.client, skippedUrls, timeoutMs: 2 * electionMs };
    return survey(deps, [...peerUrls, ...moreUrls]);
  }

  hasMajority(peers: readonly Peer[]): Promise<boolean> {
    const { peerClient } = this.deps;
    const timeoutMs = 2 * this.options.electionMs;
    const confirm = ({ url }: Peer) => catchUpPeer(peerClient, url, timeoutMs).then(() => true);
    return Promise.any(peers.filter(({ kind }) => kind === 'member').map(confirm)).catch(() => false);
  }
}
