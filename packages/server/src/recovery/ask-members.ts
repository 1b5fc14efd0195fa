import type { MemberInfo } from '@quorate/api';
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
import { type Copy, damageOf, type OtherMember } from '@quorate/recovery';
import { hasServed, memberIdText } from '@quorate/state-machine';
import type { Instance } from '@quorate/storage';
import { autopilotOptions } from '../config/autopilot-options.ts';
import type { MemberConfig } from '../config/config.ts';
import {
  decodeInstanceReport,
  encodeInstanceMessage,
  type InstanceReport,
} from '../membership/instance/instance-protocol.ts';
import { findFork, findOtherHistory } from '../membership/instance/judge-instance.ts';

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
    const isBehind = hasMajority && (revision ?? Infinity) < (committedKeysOf(files)?.revision ?? 0);
    const objection =
      objectionTo(files, peer, report) ??
      (isBehind ? 'it has fewer revisions than this directory' : undefined) ??
      (report === undefined ? await objectionToEtcd(files, { ...peer, hasMajority }, hash, askHash) : undefined);
    return {
      kind: 'running',
      url,
      clusterId,
      members,
      instance,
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

/** etcd has no instance id, so only its members and its keys can show another history. */
async function objectionToEtcd(
  files: Copy,
  peer: MemberPeer & { readonly hasMajority: boolean },
  current: PeerHash | undefined,
  askHash: (revision: number) => Promise<PeerHash | undefined>,
): Promise<string | undefined> {
  const { ids, members } = files.contents;
  const database = committedKeysOf(files);
  const isListed = peer.members.some(({ id }) => id === ids?.memberId);
  if (isListed && hasServedIn(members, files) && !hasServedIn(peer.members, files))
    return 'this member has never served in that history';
  if (database === undefined || current === undefined) return undefined;
  const { revision, compactRevision = 0 } = database;
  const hasApplied = peer.hasMajority || current.revision > revision;
  if (hasApplied && Math.max(0, current.compactRevision) < compactRevision)
    return `it lacks the compaction at revision ${compactRevision}`;
  if (compactRevision > 0 || current.compactRevision > 0 || current.revision < revision) return undefined;
  const earlier = current.hashRevision === revision ? current : await askHash(revision);
  const differs = earlier !== undefined && earlier.compactRevision <= 0 && earlier.hash !== database.hashOfRecords;
  return differs ? `it has other keys at revision ${revision}` : undefined;
}

/** Returns why nothing proves that a member continues the history of the files. The rules are those of a start. */
function objectionTo(files: Copy, peer: MemberPeer, report: InstanceReport | undefined): string | undefined {
  const { ids, committedIndex: appliedIndex, members, last } = files.contents;
  const [instance, damage] = [instanceOf(files), damageOf(files)];
  if (ids !== undefined && ids.clusterId !== peer.clusterId)
    return `it belongs to the cluster ${memberIdText(peer.clusterId)}`;
  if (files.state.kind === 'restored' && hasServedIn(peer.members, files))
    return 'it has the data from before the restore';
  const fork = report && findFork({ appliedIndex }, report);
  const isForced = report?.instance.origin === 'forced' && report.standing === 'removed';
  const continues = isForced && (instance.id === undefined || report.isSuccessor === true);
  if (fork !== undefined || (continues && damage?.kind !== 'ahead')) return fork;
  const objection = objectToReplacement(ids && { clusterId: ids.clusterId, instance }, damage, [peer]);
  if (objection !== undefined || report === undefined || ids === undefined) return objection;
  const view = { instance, appliedIndex, hasServed: hasServedIn(members, files), hasFollowed: (last?.term ?? 0) > 1 };
  return findOtherHistory(view, report);
}
