import {
  type Directory,
  historyOfDirectory,
  isFailure,
  type ListedMember,
  metricsOf,
  type Responder,
} from '../observations.ts';
import { isOtherCluster } from '../two-histories.ts';
import { type Context, shownPath } from './context.ts';
import { disputedMembers, hasSlowDisk } from './data.ts';

/** A member that has responded, or whose files were read, or both. */
export interface Candidate {
  readonly id: bigint;
  readonly responder: Responder | undefined;
  readonly directory: Directory | undefined;
  /** The last committed entry that the member has on disk. */
  readonly committedIndex: number;
  readonly isLearner: boolean;
  /** Tells why no new cluster should start from this member. */
  readonly obstacle: string | undefined;
}

export interface Comparison {
  /** The member with the newest data is the first. */
  readonly candidates: readonly Candidate[];
  /** The newest member list; empty if none is known. */
  readonly members: readonly ListedMember[];
  /** Has a sentence for each directory that was left out. */
  readonly remarks: readonly string[];
  /** Is undefined if no metrics tell it. */
  readonly program: 'quorate' | 'etcd' | undefined;
}

/** Orders the members that could start a new cluster. */
export function compareMembers(context: Context): Comparison {
  const { view } = context;
  const { directories, remarks } = usableDirectories(context);
  const disputed = disputedMembers(context);
  const candidateOf = (id: bigint, directory?: Directory): Candidate => {
    const responder = view.responderOf(id);
    const reported = Math.min(responder?.now.committedIndex ?? 0, syncedIndexOf(responder) ?? Infinity);
    const committedIndex = Math.max(reported, directory?.committedIndex ?? 0);
    const own = (directory?.members ?? view.members).find((member) => member.id === id);
    const isLearner = responder?.now.isLearner ?? own?.isLearner === true;
    // Only Quorate can force a new cluster from a learner. etcd's new cluster would have no voter.
    const isQuorate = (responder && metricsOf(responder.now)?.isQuorate) ?? directory?.instance !== undefined;
    const doubt = disputed.includes(id) ? 'its data is in doubt' : undefined;
    const obstacle = isLearner && !isQuorate ? 'it is a learner' : doubt;
    return { id, responder, directory, committedIndex, isLearner, obstacle };
  };
  const all = [
    ...view.responders.flatMap(({ now }) => (directories.some(({ id }) => id === now.id) ? [] : candidateOf(now.id))),
    ...directories.map((directory) => candidateOf(directory.id, directory)),
  ];
  const [metrics] = view.responders.flatMap(({ now }) => metricsOf(now) ?? []);
  const program = metrics && (metrics.isQuorate ? 'quorate' : 'etcd');
  // Only the log shows the last acknowledged writes, and `quorate recover` keeps all of it.
  const isByLog = all.every(({ directory }) => directory !== undefined);
  const doubtOf = (one: Candidate) => Number(!isDiskKnown(one) && hasSlowDisk(context, one.id));
  const byData = (a: Candidate, b: Candidate) =>
    isByLog ? byLog(a, b) || byCommit(a, b) : doubtOf(a) - doubtOf(b) || byCommit(a, b) || byLog(a, b);
  const candidates = all.sort((a, b) => byData(a, b) || Number(a.isLearner) - Number(b.isLearner));
  const [members = view.members] = candidates.flatMap(({ responder, directory }) => {
    const list = directory?.members ?? responder?.members;
    return list === undefined || isFailure(list) || list.length === 0 ? [] : [list];
  });
  return { candidates, members, remarks, program };
}

const syncedIndexOf = (responder: Responder | undefined) => responder && metricsOf(responder.now)?.syncedIndex;

/** The commit index of a Quorate member includes entries that its disk does not have yet. */
export const isDiskKnown = ({ directory, responder }: Candidate): boolean =>
  directory !== undefined || syncedIndexOf(responder) !== undefined;

const byCommit = (a: Candidate, b: Candidate): number => b.committedIndex - a.committedIndex;

/** This is the rule of raft's elections. A longer log of an older term has entries that no majority has accepted. */
function byLog({ directory: a }: Candidate, { directory: b }: Candidate): number {
  return (b?.last.term ?? 0) - (a?.last.term ?? 0) || (b?.last.index ?? 0) - (a?.last.index ?? 0);
}

function usableDirectories({ view, observations }: Context): { directories: Directory[]; remarks: string[] } {
  const readable = observations.directories.filter((one): one is Directory => !isFailure(one));
  // Without a member that tells its cluster, all directories must agree.
  const clusters = view.history.clusterId === undefined ? readable.map(historyOfDirectory) : [view.history];
  const [directories, remarks]: [Directory[], string[]] = [[], []];
  for (const one of observations.directories) {
    if (isFailure(one)) remarks.push(`${shownPath(one)} is left out, because ${one.problem}.`);
    else if (!clusters.some((cluster) => isOtherCluster(cluster, historyOfDirectory(one)))) directories.push(one);
    else
      remarks.push(
        `${shownPath(one)} is left out, because the clusters differ: it belongs to ${one.clusterId.toString(16)}.`,
      );
  }
  return { directories, remarks };
}
