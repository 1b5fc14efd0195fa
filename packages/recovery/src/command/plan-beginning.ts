import { type History, type MemberInfo, relateHistories } from '@quorate/api';
import { memberIdText } from '@quorate/state-machine';
import { historyOfMember, mergeReplaced, type RecordSample, type Replaced } from '@quorate/storage';
import { listed } from '@quorate/text-formats';
import { knownCommitIndex } from '../directory/read-contents.ts';
import type { Beginning } from '../directory/recovery-file.ts';
import {
  type Copy,
  type Findings,
  historyOfCopy,
  isAt,
  memberAt,
  nameAt,
  nameOfMember,
  urlsOf,
  withData,
} from './findings.ts';

/** A cluster of which the command has seen data or a running member. */
interface SeenCluster {
  readonly history: History;
  readonly members: readonly MemberInfo[];
  readonly samples?: readonly RecordSample[] | undefined;
}

/** The data with which a new cluster begins. */
export interface Source extends SeenCluster {
  /** The last revision that the former cluster is known to have committed. */
  readonly committedRevision?: number | undefined;
}

const seenIn = (copy: Copy): SeenCluster => ({
  history: historyOfCopy(copy),
  samples: copy.contents.database?.samples,
  members: copy.contents.members.length > 0 ? copy.contents.members : (copy.contents.database?.members ?? []),
});

export function sourceOf(copy: Copy, history = historyOfCopy(copy)): Source {
  const { contents } = copy;
  const isCommitted = knownCommitIndex(contents) >= (contents.last?.index ?? 0);
  return { ...seenIn(copy), history, committedRevision: isCommitted ? undefined : contents.newest?.committed.revision };
}

/** Returns what the new cluster records about the clusters before it, and the lines of the plan about that. */
export function planBeginning(findings: Findings, source: Source): { beginning: Beginning; lines: string[] } {
  const { own, others, ownContents } = findings;
  const successor = own.contents.record?.successor;
  const running = withData(others).map((one) => ({ history: historyOfMember(one), members: one.members }));
  const seen = [...running, ...(successor === undefined ? [] : [{ history: successor.history, members: [] }])];
  // A client of an unrelated history may have any revision, so the gap does not show what that client has seen.
  const isUnrelated = ({ history }: SeenCluster, contents?: Findings['ownContents']) => {
    const relation = relateHistories(history, source.history, contents);
    return history.revision !== 1 && relation.kind === 'diverged' && relation.evidence !== 'restore';
  };
  const isDemanded = findings.marksCompacted === true || findings.saved?.moment.isReplaced === true;
  const marksCompacted = isDemanded || isUnrelated(seenIn(own), ownContents) || seen.some((one) => isUnrelated(one));
  const { clusterId, instance } = source.history;
  const replaced = findReplaced(findings, [seenIn(own), ...seen, source]);
  return {
    beginning: { from: { clusterId, instance, fromRevision: source.committedRevision }, marksCompacted, replaced },
    lines: describeReplaced(findings, source, replaced?.peerUrls ?? []),
  };
}

/**
 * A recovery replaces a cluster if the member has the address of one of its members, or if the operator says so. It
 * replaces only members that the command has asked. So it has seen that they serve no clients, and a drill whose flags
 * name no other member replaces none.
 */
function findReplaced(findings: Findings, clusters: readonly SeenCluster[]): Replaced | undefined {
  const { own, others, advertisedUrls, stopsFormerMembers } = findings;
  const { replaced, successor } = own.contents.record ?? {};
  const atAddress = clusters.filter(({ members }) => memberAt(members, advertisedUrls) !== undefined);
  const isListed = (url: string) => atAddress.some(({ members }) => memberAt(members, [url]) !== undefined);
  const isSuccessor = (url: string) => atAddress.length > 0 && url === successor?.peerUrl;
  const peerUrls = urlsOf(others).filter((url) => stopsFormerMembers || isListed(url) || isSuccessor(url));
  if (peerUrls.length === 0) return atAddress.length > 0 ? replaced : undefined;
  const formers = clusters
    .filter(({ history, members }) => history.instance !== undefined || members.length > 0)
    .map(({ history: { clusterId, instance, descent }, members, samples }) => ({
      history: { clusterId, instance, descent: descent?.slice(-1) },
      memberIds: members.map(({ id }) => memberIdText(id)).sort(),
      ...(instance === undefined && { samples }),
    }));
  return mergeReplaced(replaced, { clusters: formers, peerUrls });
}

function describeReplaced(findings: Findings, { members }: Source, replacedUrls: readonly string[]): string[] {
  const { own, others, advertisedUrls } = findings;
  const namesOf = (urls: readonly string[]) => listed([...new Set(urls.map((url) => nameAt(findings, url)))]);
  const told = urlsOf(others).filter((url) => replacedUrls.includes(url));
  const mayRunEtcd = told.filter((url) => {
    const running = withData(others).find((one) => one.url === url);
    if (running !== undefined) return running.instance === undefined;
    return !own.contents.record?.confirmedIds.includes(memberAt(own.contents.members, [url])?.id ?? 0n);
  });
  const lines: string[] = [];
  if (told.length > 0)
    lines.push(`The new cluster replaces the cluster of ${namesOf(told)}. A former member stops when the two meet.`);
  if (mayRunEtcd.length > 0)
    lines.push(
      `If etcd runs on ${namesOf(mayRunEtcd)}, stop it by hand and disable it, because etcd may not stop by itself.`,
    );
  // The flags of the first member of a cluster that has grown name no other member, as those of a drill do.
  const self = memberAt(members, advertisedUrls);
  const unasked = self && members.filter((member) => member !== self && !isAt(member, urlsOf(others)));
  if (told.length === 0 && unasked?.length)
    lines.push(
      `The data also lists ${listed(unasked.map(nameOfMember))}. If these members run or return, two clusters serve. Unless this is a drill, add --stop-former-members.`,
    );
  else if (others.length - told.length > 1)
    lines.push(
      'Members that start with their old files serve a second cluster. If the new cluster replaces them, add --stop-former-members.',
    );
  return lines;
}
