import { type Clock, Deferred, type Timer } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import type { Cluster } from '@quorate/state-machine';
import { areCompatible } from '@quorate/storage';
import { type AskingMember, askInstance } from '../instance/ask-instance.ts';
import type { InstanceReport } from '../instance/instance-protocol.ts';
import { compareLogEnds, type LogEnd } from './log-end.ts';
import { otherListedUrls } from './other-listed-urls.ts';

export interface TwinSearchDeps extends AskingMember {
  readonly clock: Clock;
  readonly peerClient: Pick<PeerClient, 'instance' | 'members'>;
  readonly cluster: Pick<Cluster, 'members' | 'member'>;
  readonly lastEntry: () => LogEnd;
}

export interface TwinSearch {
  /** The URLs at which the id of this member is known. */
  readonly urls: readonly string[];
  readonly advertisedUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** Lets this process recognize its own responses. */
  readonly processId: bigint;
  readonly timeoutMs: number;
  readonly graceMs: number;
  /** Another member has asked for this search, so the network works. */
  readonly isDemanded: boolean;
  /** The list has moved this member away from the advertised URLs. */
  readonly isFormerAddress: boolean;
}

/** The member of this cluster that responds at a URL. etcd does not tell its member id. */
export type Answer = { readonly url: string } & (
  | { readonly kind: 'none' | 'etcd' | 'this-process' }
  | { readonly kind: 'other' | 'twin'; readonly report: InstanceReport }
);

/** A twin is another process with the member id and the instance id of this member, whose log is not older. */
export type Finding = { readonly askedUrls: readonly string[] } & (
  | { readonly kind: 'none'; readonly leadsHere?: boolean }
  | { readonly kind: 'twin'; readonly url: string; readonly evidence: string }
  | { readonly kind: 'doubt'; readonly reason: string; readonly advice: string }
);

const stopOther = 'To move the member, stop its other process. To add a member, start it with an empty directory.';
const useOther =
  'Start the member with its newer directory. If that is lost, remove the member, and add it again with an empty directory.';
const keepDirectory =
  'If this directory has served as the member, keep it: it may have writes that the other process lacks.';
const startOthers =
  'Start the other members. If all members have new addresses, they need the steps for a lost majority.';

/** Asks at the known URLs, and asks the other members, which may reach a process that this machine does not. */
export async function findTwin(deps: TwinSearchDeps, search: TwinSearch): Promise<Finding> {
  const { answers, askedUrls } = await survey(deps, search);
  const found = judgeTwin(deps, search, answers);
  if (found !== undefined) return { ...found, askedUrls };
  if (leadHere(search.urls, answers)) return { kind: 'none', leadsHere: true, askedUrls };
  const doubt = findDoubt(deps, search, answers);
  return doubt === undefined ? { kind: 'none', askedUrls } : { kind: 'doubt', ...doubt, askedUrls };
}

/** Asks only at the known URLs, and gives them little time. Many members cannot reach their own address. */
export async function glanceForTwin(deps: TwinSearchDeps, search: TwinSearch): Promise<Finding> {
  const short = { ...search, timeoutMs: search.graceMs };
  const answers = await Promise.all(search.urls.map((url) => ask(deps, short, url)));
  return { kind: 'none', ...judgeTwin(deps, search, answers), askedUrls: search.urls };
}

/** Returns undefined if no process with the id of this member responds. */
function judgeTwin(deps: TwinSearchDeps, { isDemanded }: TwinSearch, answers: readonly Answer[]) {
  const [twin] = answers.flatMap((one) => (one.kind === 'twin' ? one : []));
  if (twin === undefined) return undefined;
  const own = deps.lastEntry();
  const { last = own } = twin.report;
  const ends = `Its log ends with entry ${last.index} of term ${last.term}, and this log with entry ${own.index} of term ${own.term}.`;
  if (compareLogEnds(last, own) >= 0) {
    // Only within one term does the longer log contain the shorter one.
    const evidence = last.term === own.term ? ends : `${ends} ${keepDirectory}`;
    return { kind: 'twin', url: twin.url, evidence } as const;
  }
  // A member with an old list has accepted the old machine of this member.
  if (isDemanded) return { kind: 'none' } as const;
  const reason = `a process with this id and an older log runs at ${twin.url}. ${ends}`;
  return { kind: 'doubt', reason, advice: stopOther } as const;
}

const leadHere = (urls: readonly string[], answers: readonly Answer[]): boolean =>
  urls.every((url) => answers.some((one) => one.url === url && one.kind === 'this-process'));

/** A running twin has streams to the other members. So a dead address gets little time once a member reports none. */
async function survey(deps: TwinSearchDeps, search: TwinSearch) {
  const [answers, asked, end] = [[] as Answer[], new Set<string>(), new Deferred()];
  let grace: Timer | undefined;
  let hasEnded = false;
  const askAt = async (url: string): Promise<void> => {
    if (asked.has(url)) return;
    asked.add(url);
    const answer = await ask(deps, search, url);
    if (hasEnded) return;
    answers.push(answer);
    if (answer.kind === 'other') {
      // The member may have moved since this directory was copied.
      for (const later of answer.report.knownUrls ?? []) void askAt(later);
      if (answer.report.isConnected !== true) grace ??= deps.clock.setTimer(search.graceMs, () => end.resolve());
    }
    if (answer.kind === 'twin' || answers.length === asked.size || leadHere(search.urls, answers)) end.resolve();
  };
  for (const url of [...search.urls, ...otherListedUrls(deps)]) void askAt(url);
  await end.promise;
  grace?.cancel();
  hasEnded = true;
  return { answers, askedUrls: [...asked] };
}

function findDoubt(deps: TwinSearchDeps, search: TwinSearch, answers: readonly Answer[]) {
  const { advertisedUrls, isDemanded, isFormerAddress } = search;
  const others = answers.flatMap((one) => (one.kind === 'other' ? { url: one.url, ...one.report } : []));
  const witness = others.find(({ isConnected }) => isConnected);
  if (witness !== undefined)
    return { reason: `the member at ${witness.url} is connected to a process with this id`, advice: stopOther };
  // A refusal counts only while a member with newer data than this directory upholds it.
  const mayBeOld = isDemanded || isFormerAddress;
  const newer = others.filter(({ appliedIndex }) => mayBeOld && appliedIndex > deps.lastEntry().index);
  const urls = isDemanded ? newer.flatMap(({ knownUrls }) => knownUrls ?? []) : search.urls;
  // A process publishes its client URLs when it starts.
  const own = [...search.clientUrls, ...(deps.cluster.member(deps.memberId)?.clientUrls ?? [])];
  const servedUrls = newer.find(({ clientUrls }) => clientUrls?.some((url) => !own.includes(url)))?.clientUrls;
  if (servedUrls !== undefined)
    return { reason: `this member has served at ${servedUrls} after this directory was last used`, advice: useOther };
  // After a swap of addresses, etcd at the known URLs is the member whose address this process has.
  const maySwap = otherListedUrls(deps).some((url) => advertisedUrls.includes(url));
  const etcd = answers.find(({ kind, url }) => kind === 'etcd' && urls.includes(url));
  if (etcd !== undefined && !maySwap)
    return { reason: `etcd runs a member of this cluster at ${etcd.url}`, advice: stopOther };
  // A machine whose network is not up yet reaches no original either.
  const isConnected = isDemanded || answers.some(({ kind }) => kind === 'other' || kind === 'etcd');
  return isConnected ? undefined : { reason: 'no other member responds', advice: startOthers };
}

export async function ask(deps: TwinSearchDeps, search: TwinSearch, url: string, catchesUp = false): Promise<Answer> {
  const { processId, timeoutMs } = search;
  const { peerClient, clusterId, memberId, instance } = deps;
  try {
    const report = await askInstance(deps, url, timeoutMs, { catchesUp, samples: [] });
    if (report === undefined)
      return { url, kind: (await peerClient.members(url, timeoutMs)).clusterId === clusterId ? 'etcd' : 'none' };
    const own = instance.current;
    // A member without an instance id adopts the id of the others, unless it was restored.
    const mayAdopt = own.id === undefined && own.origin !== 'restored';
    if (report.clusterId !== clusterId || !(mayAdopt || areCompatible(own, report.instance)))
      return { url, kind: 'none' };
    if (report.memberId !== memberId) return { url, kind: 'other', report };
    return report.processId === processId ? { url, kind: 'this-process' } : { url, kind: 'twin', report };
  } catch {
    return { url, kind: 'none' };
  }
}
