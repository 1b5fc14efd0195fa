import type { MemberInfo } from '@quorate/api';
import { CodedError, Deferred, delay } from '@quorate/base';
import { fetchPeerHash, type PeerHash } from '@quorate/rafthttp';
import { compareVersions, hashKeys, type KeyHashResult, memberIdText } from '@quorate/state-machine';
import type { ActionLog } from '../actions.ts';
import { catchUpPeer } from '../catch-up-peer.ts';
import type { AutopilotDeps, AutopilotOptions, PilotedMember } from '../contract.ts';
import { type Finding, judgeHashes, type Verdict } from './judge-hashes.ts';

export interface HashComparisonDeps extends AutopilotDeps {
  readonly member: PilotedMember;
  readonly log: ActionLog;
}

/** In an older cluster a comparison agrees without any hash. */
export const versionMin = '3.6.0';
/** A cluster has this version until its leader has seen all members. */
const undecidedVersion = '3.0.0';
/** Every member hashes once for each member of the cluster. Together this takes at most this share of its time. */
const timeShare = 0.01;
const pauseElectionsMin = 60;
/** Without new entries only a disk can change the keys, so an idle member waits this many times longer. */
const idlePauses = 10;
const firstAttemptsMax = 4;
/** A compaction or a lost message must not end a dispute. A member that is gone does, after this time. */
const disputeElections = 10;
/** The other members get this time for each byte of the database, beyond the time of a request. */
const hashMsPerByte = 50 / 1e6;

/** Compares the keys of this member with those of the voters, and fails if a majority has other ones. */
export class HashComparison {
  /** The result of the last comparison. It is `agrees` in a cluster that cannot compare. */
  verdict: Verdict = 'unknown';
  /** Resolves when the first comparison has found no majority with other keys. */
  readonly passed = new Deferred();
  /** The member does not pass until a majority has its keys. */
  private needsMajority = false;
  private dueMs = Number.NEGATIVE_INFINITY;
  /** The next comparison waits until this time, unless the member applies entries after this index. */
  private idle = { appliedIndex: -1, untilMs: 0 };
  private readonly deps: HashComparisonDeps;
  private readonly options: AutopilotOptions;
  /** The duration of this member's last hash. */
  private hashMs = 0;
  private mendedCount = 0;
  /** A majority has other keys than this store. A member that fails for this reason gets no further responses. */
  private outvotedStore: object | undefined;
  /** The time of the first comparison without a result since the last one with a result. */
  private unknownSinceMs: number | undefined;

  constructor(deps: HashComparisonDeps, options: AutopilotOptions) {
    this.deps = deps;
    this.options = options;
  }

  /**
   * Lets {@link passed} wait for a majority with the keys of this member. Returns false in a cluster that cannot
   * compare.
   */
  demandMajority(): boolean {
    this.needsMajority = true;
    return this.canCompare;
  }

  private get canCompare(): boolean {
    const { version = undecidedVersion } = this.deps.member.cluster;
    return version === undecidedVersion || compareVersions(version, versionMin) >= 0;
  }

  /** @throws CodedError member/inconsistent */
  async runIfDue(): Promise<void> {
    const { clock, member } = this.deps;
    const appliedIndex = member.appliedIndex();
    const dueMs = appliedIndex === this.idle.appliedIndex ? this.idle.untilMs : this.dueMs;
    // A restored bit is only a deduction, which the keys of a majority overrule.
    const mendedCount = member.store().backend.protection?.mendedCount ?? 0;
    const hasMended = mendedCount > this.mendedCount;
    this.mendedCount = mendedCount;
    if (clock.nowMs() < dueMs && !hasMended) return;
    const { electionMs } = this.options;
    let verdict = await this.check();
    // A compaction, an election or one late response can spoil a comparison, and the member must not serve wrong keys
    // because of that.
    const isFirst = this.dueMs === Number.NEGATIVE_INFINITY;
    for (let attempt = 1; isFirst && verdict !== 'agrees' && attempt < firstAttemptsMax; attempt++) {
      // A dispute stops the sending of snapshots at once.
      this.verdict = verdict;
      const next = await this.check();
      if (next !== 'unknown') verdict = next;
    }
    this.unknownSinceMs = verdict === 'unknown' ? (this.unknownSinceMs ?? clock.nowMs()) : undefined;
    const isBrief = clock.nowMs() - (this.unknownSinceMs ?? Number.NEGATIVE_INFINITY) < disputeElections * electionMs;
    if (!isBrief || this.verdict !== 'disputed') this.verdict = verdict;
    if (verdict === 'agrees' || (!this.needsMajority && this.outvotedStore !== member.store())) this.passed.resolve();
    const pauseMs =
      verdict === 'agrees'
        ? Math.max(pauseElectionsMin * electionMs, (member.cluster.members.length * this.hashMs) / timeShare)
        : 10 * this.hashMs;
    this.dueMs = clock.nowMs() + pauseMs;
    this.idle = { appliedIndex, untilMs: verdict === 'agrees' ? clock.nowMs() + idlePauses * pauseMs : this.dueMs };
  }

  /** @throws CodedError member/inconsistent if a majority has other keys twice */
  async check(): Promise<Verdict> {
    const { clock, log, member } = this.deps;
    const store = member.store();
    let { verdict, details, isAhead } = await this.compare();
    if (verdict === 'outvoted') {
      await delay(clock, this.options.electionMs / 10);
      ({ verdict, details, isAhead } = await this.compare());
    }
    if (verdict === 'outvoted') {
      this.outvotedStore = store;
      throw new CodedError(
        'member/inconsistent',
        `the keys of this member differ from those of a majority: ${details}`,
        { damage: { kind: isAhead === true ? 'ahead' : 'different' } },
      );
    }
    const majority = verdict === 'agrees' ? 'has the keys of this member' : 'none';
    if (details !== '')
      log.warn('finds members with other keys; run `quorate ctl doctor`', {
        details,
        majority,
        advice: 'It names the member to replace.',
      });
    return verdict;
  }

  private async compare(): Promise<{
    readonly verdict: Verdict;
    readonly details: string;
    readonly isAhead?: boolean;
  }> {
    const { member, log } = this.deps;
    if (!(await member.catchUp())) return { verdict: 'unknown', details: '' };
    const { voters, version } = member.cluster;
    const isOwn = ({ id }: MemberInfo) => id === member.memberId;
    if (voters.every(isOwn)) return { verdict: 'agrees', details: '' };
    if (!this.canCompare) {
      log.warn('compares no hashes, because releases before etcd 3.6 compute them in different ways', { version });
      return { verdict: 'agrees', details: '' };
    }
    const { currentRevision, compactRevision, backend } = member.store();
    // The hash would fail at the damaged page.
    if (backend.protection?.damagedPages.length) return { verdict: 'unknown', details: '' };
    // At the revision of a compaction a member would return a stored hash. 0 makes it read its file.
    const revision = currentRevision === compactRevision ? 0 : currentRevision;
    const own = this.hashOwn(revision);
    const findings = voters.map((voter): Finding => (isOwn(voter) ? 'same' : 'unknown'));
    const ask = async (voter: MemberInfo, i: number) => {
      if (isOwn(voter)) return;
      findings[i] = await this.findingOf(await this.fetchHash(voter, revision), await own);
      // A voter that is down must not delay the start.
      if (judgeHashes(findings) === 'agrees') this.pass();
    };
    await Promise.all([own, ...voters.map(ask)]);
    const details = voters.flatMap(({ id }, i) =>
      findings[i] === 'same' || findings[i] === 'unknown' ? [] : `${memberIdText(id)} has ${findings[i]}`,
    );
    const at = details.length === 0 ? '' : `at revision ${currentRevision}, `;
    return {
      verdict: judgeHashes(findings),
      details: at + details.join(', '),
      isAhead: findings.includes('fewer revisions'),
    };
  }

  private pass(): void {
    this.verdict = 'agrees';
    this.passed.resolve();
  }

  private async hashOwn(revision: number): Promise<KeyHashResult | undefined> {
    const { clock, member } = this.deps;
    const startMs = clock.nowMs();
    const hash = await hashKeys(member.store(), revision);
    this.hashMs = clock.nowMs() - startMs;
    return typeof hash === 'string' ? undefined : hash;
  }

  private async fetchHash({ peerUrls }: MemberInfo, revision: number): Promise<PeerHash | Finding> {
    const { peerClient, member } = this.deps;
    const timeoutMs = 3 * this.options.electionMs;
    const hashTimeoutMs = timeoutMs + hashMsPerByte * member.store().backend.sizeInUse();
    const { hash, reason } = await fetchPeerHash(peerUrls, async (url) => {
      await catchUpPeer(peerClient, url, timeoutMs, versionMin);
      return peerClient.hashKeys(url, revision, member.clusterId, hashTimeoutMs);
    });
    return hash ?? (reason === 'behind' ? 'fewer revisions' : 'unknown');
  }

  /**
   * The other member has caught up after this one, and this one catches up again. So equal members have their revisions
   * in that order.
   */
  private async findingOf(theirs: PeerHash | Finding, own: KeyHashResult | undefined): Promise<Finding> {
    const { member } = this.deps;
    if (typeof theirs === 'string') return theirs;
    if (own === undefined) return 'unknown';
    if (theirs.revision < own.hashRevision) return 'fewer revisions';
    if (theirs.revision > member.store().currentRevision) {
      if (!(await member.catchUp())) return 'unknown';
      if (theirs.revision > member.store().currentRevision) return 'more revisions';
    }
    if (theirs.hashRevision !== own.hashRevision || theirs.compactRevision !== own.compactRevision) return 'unknown';
    return theirs.hash === own.hash || theirs.hash === own.otherHash ? 'same' : `hash ${theirs.hash}`;
  }
}
