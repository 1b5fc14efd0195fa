import { type ContentComparison, type History, likelyKinship, type MemberInfo, relateHistories } from '@quorate/api';
import {
  AutopilotClient,
  catchUpPeer,
  type JoinToken,
  type MemberPeer,
  missingCredentials,
  objectToReplacement,
  type Peer,
  survey,
} from '@quorate/autopilot';
import type { PeerClient, PeerHash } from '@quorate/rafthttp';
import { type Copy, damageOf, historyOfCopy, type OtherMember } from '@quorate/recovery';
import { hasServed, memberIdText } from '@quorate/state-machine';
import { historyOfMember, type Instance } from '@quorate/storage';
import { autopilotOptions } from '../config/autopilot-options.ts';
import type { MemberConfig } from '../config/config.ts';
import {
  decodeInstanceReport,
  encodeInstanceMessage,
  type InstanceReport,
} from '../membership/instance/instance-protocol.ts';
import { compareLogs, findOtherHistory, forkText } from '../membership/instance/judge-instance.ts';

export interface AskDeps {
  readonly peerClient: PeerClient;
  readonly joinToken?: JoinToken | undefined;
  /** Tells what happens to a new connection to a peer URL. */
  readonly probe: (url: string) => Promise<'accepted' | 'refused' | 'failed'>;
}

const silences = { accepted: 'unclear', refused: 'gone', failed: 'unreachable' } as const;
const conditions = {
  empty: 'waits with an empty directory',
  damaged: 'waits with damaged files',
  starting: 'is starting',
};
const timeoutMsMin = 2_000;
/** etcd tells its revision only with a hash, for which it reads all keys. */
const hashTimeoutMs = 30_000;

/** Asks the members at these peer URLs, and those that they name, what they have in common with the files. */
export async function askMembers(
  deps: AskDeps,
  config: MemberConfig,
  urls: readonly string[],
  files: Copy,
): Promise<OtherMember[]> {
  const { peerClient, joinToken } = deps;
  const timeoutMs = Math.max(timeoutMsMin, 2 * config.electionMs);
  const client = new AutopilotClient(peerClient, joinToken);
  const mayAsk = config.autopilot !== undefined && missingCredentials(deps, autopilotOptions(config)) === undefined;
  const describe = async (peer: Peer): Promise<OtherMember> => {
    const { url } = peer;
    if (peer.kind === 'silent') {
      const kind = silences[await deps.probe(url)];
      return { kind, url, problem: `does not respond (${peer.problem})` };
    }
    if (peer.kind !== 'member')
      return { kind: 'waiting', url, problem: conditions[peer.kind], hasDamagedFiles: peer.kind === 'damaged' };
    const { clusterId, members, instance, status } = peer;
    const report = await askInstance(peerClient, url, files, timeoutMs);
    const confirm = () => catchUpPeer(peerClient, url, timeoutMs).then(() => true);
    const askHash = (revision: number) =>
      peerClient.hashKeys(url, revision, clusterId, hashTimeoutMs).catch(() => undefined);
    const hasMajority = report?.hasCaughtUp ?? (await confirm().catch(() => false));
    const hash = report === undefined ? await askHash(0) : undefined;
    const revision = report?.revision ?? hash?.revision;
    const history = historyOfMember({ ...peer, ...report, revision });
    const objection = await objectionTo(files, { ...peer, hasMajority, history, report, hash, askHash });
    return {
      kind: 'running',
      url,
      clusterId,
      members,
      instance,
      descent: report?.descent,
      hasMajority,
      revision,
      last: report?.last,
      acknowledgedIndex: report?.acknowledgedIndex,
      objection,
      admits: mayAsk && status !== undefined && status.leader === status.id && status.refusesJoinToken !== true,
    };
  };
  return Promise.all((await survey({ peerClient, client, skippedUrls: [], timeoutMs }, urls)).map(describe));
}

const committedKeysOf = ({ contents }: Copy) => contents.newest?.committed ?? contents.database;

const instanceOf = ({ state, contents }: Copy): Instance =>
  state.kind === 'restored' ? { origin: 'restored', revision: contents.database?.revision ?? 1 } : contents.instance;

async function askInstance(
  peerClient: PeerClient,
  url: string,
  files: Copy,
  timeoutMs: number,
): Promise<InstanceReport | undefined> {
  const { ids = { clusterId: 0n, memberId: 0n }, samples } = files.contents;
  const { clusterId, memberId } = ids;
  const request = encodeInstanceMessage({ clusterId, memberId, instance: instanceOf(files), catchesUp: true, samples });
  const text = await peerClient.instance?.(url, request, timeoutMs).catch(() => undefined);
  return text === undefined ? undefined : decodeInstanceReport(text);
}

const hasServedIn = (members: readonly MemberInfo[], { contents }: Copy): boolean =>
  hasServed(members.find(({ id }) => id === contents.ids?.memberId));

/** What a running member has told. etcd gives no report, and tells its revision with a hash. */
interface Answers extends MemberPeer {
  readonly hasMajority: boolean;
  readonly history: History;
  readonly report: InstanceReport | undefined;
  readonly hash: PeerHash | undefined;
  readonly askHash: (revision: number) => Promise<PeerHash | undefined>;
}

/** A running member tells only a hash of its keys, which depends on its compactions. */
async function compareKeys(
  files: Copy,
  { hasMajority, hash, askHash }: Answers,
): Promise<readonly [contents: ContentComparison, difference?: string]> {
  const database = committedKeysOf(files);
  const current = database && (hash ?? (await askHash(0)));
  if (database === undefined || current === undefined) return ['unknown'];
  const { revision, compactRevision = 0 } = database;
  const hasApplied = hasMajority || current.revision > revision;
  if (hasApplied && Math.max(0, current.compactRevision) < compactRevision)
    return ['different', `it lacks the compaction at revision ${compactRevision}`];
  if (compactRevision > 0 || current.compactRevision > 0 || current.revision < revision) return ['unknown'];
  const earlier = current.hashRevision === revision ? current : await askHash(revision);
  if (earlier === undefined || earlier.compactRevision > 0) return ['unknown'];
  if (earlier.hash === database.hashOfRecords) return ['equal'];
  return ['different', `it has other keys at revision ${revision}`];
}

/** Returns why nothing proves that a member continues the history of the files. */
async function objectionTo(files: Copy, peer: Answers): Promise<string | undefined> {
  const { report, history, hasMajority } = peer;
  const own = historyOfCopy(files);
  const recorded = relateHistories(own, history);
  // A recovery has begun that member's history from the history of the files.
  if (recorded.restored === 'second' && own.clusterId === history.descent?.[own.descent?.length ?? 0]?.clusterId) {
    if (recorded.kind === 'diverged' || damageOf(files)?.kind === 'ahead')
      return 'it was recovered from an earlier state of this history';
    const [contents, difference] = await compareKeys(files, peer);
    const relation = relateHistories(own, history, contents);
    if (relation.kind === 'diverged') return difference;
    // A cluster that has kept its id has also kept its log, which shows changes without a revision too.
    if (likelyKinship(relation) === 'continued' && own.clusterId !== history.clusterId) return undefined;
  }
  const objection = objectionAtStart(files, peer);
  if (objection !== undefined) return objection;
  if (hasMajority && (history.revision ?? Infinity) < (committedKeysOf(files)?.revision ?? 0))
    return 'it has fewer revisions than this directory';
  if (report !== undefined) return undefined;
  // etcd has no instance id, so only its members and its keys can show another history.
  const isListed = peer.members.some(({ id }) => id === files.contents.ids?.memberId);
  if (isListed && hasServedIn(files.contents.members, files) && !hasServedIn(peer.members, files))
    return 'this member has never served in that history';
  const [contents, difference = 'it has another history'] = await compareKeys(files, peer);
  return relateHistories(own, history, contents).kind === 'diverged' ? difference : undefined;
}

/** Applies the rules by which a starting member adopts the instance of another member. */
function objectionAtStart(files: Copy, peer: Answers): string | undefined {
  const { ids, committedIndex: appliedIndex, members, last } = files.contents;
  const [instance, damage, report] = [instanceOf(files), damageOf(files), peer.report];
  if (ids !== undefined && ids.clusterId !== peer.clusterId)
    return `it belongs to the cluster ${memberIdText(peer.clusterId)}`;
  if (files.state.kind === 'restored' && hasServedIn(peer.members, files))
    return 'it has the data from before the restore';
  if (report !== undefined && compareLogs({ appliedIndex }, report) === 'different') return forkText(report);
  // The flag `--force-new-cluster` leaves no record in the database.
  const isForced = report?.instance.origin === 'forced' && report.standing === 'removed';
  if (isForced && (instance.id === undefined || report.isSuccessor === true) && damage?.kind !== 'ahead')
    return undefined;
  const objection = objectToReplacement(ids && { clusterId: ids.clusterId, instance }, damage, [peer]);
  if (objection !== undefined || report === undefined || ids === undefined) return objection;
  const view = { instance, appliedIndex, hasServed: hasServedIn(members, files), hasFollowed: (last?.term ?? 0) > 1 };
  return findOtherHistory(view, report);
}
