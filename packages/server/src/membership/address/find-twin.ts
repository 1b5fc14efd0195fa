import type { PeerClient } from '@quorate/rafthttp';
import type { Cluster } from '@quorate/state-machine';
import { areCompatible } from '@quorate/storage';
import { type AskingMember, askInstance } from '../instance/ask-instance.ts';
import type { InstanceReport } from '../instance/instance-protocol.ts';
import { otherListedUrls } from './other-listed-urls.ts';

export interface TwinSearchDeps extends AskingMember {
  readonly peerClient: Pick<PeerClient, 'instance' | 'members'>;
  readonly cluster: Pick<Cluster, 'members' | 'member'>;
  readonly lastEntry: () => { readonly index: number; readonly term: number };
}

export interface TwinSearch {
  /** The URLs at which the id of this member is known. */
  readonly urls: readonly string[];
  readonly advertisedUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** Lets this process recognize its own responses. */
  readonly processId: bigint;
  readonly timeoutMs: number;
  /** Another member has asked for this search, so the network works. */
  readonly isDemanded: boolean;
}

/** The member of this cluster that responds at a URL. etcd does not tell its member id. */
type Answer = { readonly url: string } & (
  | { readonly kind: 'none' | 'etcd' | 'this-process' }
  | { readonly kind: 'other' | 'twin'; readonly report: InstanceReport }
);

/** A twin is another process with the member id and the instance id of this member. */
export type Finding = { readonly askedUrls: readonly string[] } & (
  | { readonly kind: 'none' }
  | { readonly kind: 'twin'; readonly url: string; readonly last: InstanceReport['last'] }
  | { readonly kind: 'doubt'; readonly reason: string; readonly advice: string }
);

const stopOther = 'To move the member, stop its other process. To add a member, start it with an empty directory.';
const useOther =
  'Start the member with its newer directory. If that is lost, remove the member, and add it again with an empty directory.';
const startOthers =
  'Start the other members. If all members have new addresses, they need the steps for a lost majority.';

/** Asks at the known URLs, and asks the other members, which may reach a process that this machine does not. */
export async function findTwin(deps: TwinSearchDeps, search: TwinSearch): Promise<Finding> {
  const answers = await survey(deps, search);
  const askedUrls = answers.map(({ url }) => url);
  for (const one of answers)
    if (one.kind === 'twin') return { kind: 'twin', url: one.url, last: one.report.last, askedUrls };
  const doubt = findDoubt(deps, search, answers);
  return doubt === undefined ? { kind: 'none', askedUrls } : { kind: 'doubt', ...doubt, askedUrls };
}

async function survey(deps: TwinSearchDeps, search: TwinSearch): Promise<Answer[]> {
  const askAll = (urls: readonly string[]) => Promise.all(urls.map((url) => ask(deps, search, url)));
  const asking = askAll(otherListedUrls(deps));
  const own = await askAll(search.urls);
  // A silent member does not delay these results.
  if (own.some(({ kind }) => kind === 'twin') || own.every(({ kind }) => kind === 'this-process')) return own;
  const answers = [...own, ...(await asking)];
  // The member may have moved since this directory was copied.
  const laterUrls = new Set(answers.flatMap((one) => (one.kind === 'other' ? (one.report.knownUrls ?? []) : [])));
  return [...answers, ...(await askAll([...laterUrls].filter((url) => !search.urls.includes(url))))];
}

function findDoubt(deps: TwinSearchDeps, search: TwinSearch, answers: readonly Answer[]) {
  const { urls, advertisedUrls, isDemanded } = search;
  const leadsHere = (url: string) => answers.some((one) => one.url === url && one.kind === 'this-process');
  if (urls.every(leadsHere)) return undefined;
  const witness = answers.find((one) => one.kind === 'other' && one.report.connectedUrls?.some(leadsHere) === false);
  if (witness !== undefined)
    return { reason: `the member at ${witness.url} is connected to a process with this id`, advice: stopOther };
  const servedUrls = isDemanded ? findLaterClientUrls(deps, search, answers) : undefined;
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

/** A process publishes its client URLs when it starts. So other client URLs show that this id has run elsewhere. */
function findLaterClientUrls(deps: TwinSearchDeps, search: TwinSearch, answers: readonly Answer[]) {
  const own = [...search.clientUrls, ...(deps.cluster.member(deps.memberId)?.clientUrls ?? [])];
  const reports = answers.flatMap((one) => (one.kind === 'other' ? one.report : []));
  const later = reports.filter(({ appliedIndex }) => appliedIndex > deps.lastEntry().index);
  return later.find(({ clientUrls }) => clientUrls?.some((url) => !own.includes(url)))?.clientUrls;
}

async function ask(deps: TwinSearchDeps, { processId, timeoutMs }: TwinSearch, url: string): Promise<Answer> {
  const { peerClient, clusterId, memberId, instance } = deps;
  try {
    const report = await askInstance(deps, url, timeoutMs);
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
