import type { LoadResponse } from '@quorate/api';
import {
  type ClusterView,
  type CommandWriter,
  diagnose,
  type FailedEndpoint,
  type Failure,
  type Finding,
  isFailure,
  type ListedMember,
  metricsOf,
  type Responder,
  slowTimeout,
} from '@quorate/doctor';
import { shellWord } from '@quorate/text-formats';
import { isFailure as failsWith } from '../../gateway/errors.ts';
import type { Member } from '../../gateway/messages.ts';
import {
  attempt,
  type Caller,
  type CallFailure,
  type EndpointState,
  readEndpoint,
  readEndpointQuietly,
} from './read-endpoint.ts';
import { listedMemberOf, missingEndpoints, reportedReading } from './reported-members.ts';

/** The state of the cluster, as the doctor sees it. */
export interface Examination {
  readonly view: ClusterView;
  /** The worst finding is the first. */
  readonly findings: readonly Finding[];
  readonly endpoints: readonly EndpointState[];
  /** The endpoint with a quorum, or else the endpoint with the newest data. */
  readonly source: EndpointState;
  /** It is undefined if nobody has asked for it. */
  readonly load: LoadResponse | CallFailure | undefined;
  readonly needsLogin: boolean;
}

export interface ExamineOptions {
  /** The response to the call for the member list. */
  readonly list: { readonly members?: readonly Member[] } | CallFailure;
  readonly previous: Examination | undefined;
  /** Reads only the metrics of the endpoints that are well. */
  readonly isQuiet: boolean;
  /** Asks for the load, with the history after this time. */
  readonly historyAfterMs: number | undefined;
}

const command: CommandWriter = (endpoints, words, options) =>
  `quorate ctl --endpoints=${shellWord(endpoints.join(','))} ${options?.isSlow ? `--command-timeout=${slowTimeout} ` : ''}${words}`;

const listedOf = ({ ID, name = '', peerURLs = [], clientURLs = [], isLearner = false }: Member): ListedMember => ({
  id: BigInt(ID),
  name,
  peerUrls: [...peerURLs],
  clientUrls: [...clientURLs],
  isLearner,
});

export const responds = ({ reading }: EndpointState): boolean => !isFailure(reading) || reading.isRejection;

export const loadOf = ({ load }: Pick<Examination, 'load'>): LoadResponse | undefined =>
  load === undefined || isFailure(load) ? undefined : load;

/** Returns the endpoint at which the page can call a member. */
export const endpointOf = ({ endpoints }: Examination, id: bigint): EndpointState | undefined =>
  endpoints.find(({ reading }) => !isFailure(reading) && reading.id === id);

/** @throws the error of the first endpoint if no endpoint responds */
export async function examineCluster(caller: Caller, options: ExamineOptions): Promise<Examination> {
  const { list, previous, isQuiet, historyAfterMs } = options;
  const { gateway } = caller;
  const indexes = gateway.endpoints.length === 0 ? [undefined] : [...gateway.endpoints.keys()];
  const read = isQuiet ? readEndpointQuietly : readEndpoint;
  const endpoints = await Promise.all(indexes.map((endpoint) => read(caller, endpoint)));
  const source = sourceOf(endpoints);
  if (isFailure(source.reading) && !responds(source)) throw source.reading.error;
  // In a mixed cluster only the Quorate members report the load.
  const reporter = [source, ...endpoints].find(({ reading }) => !isFailure(reading) && metricsOf(reading)?.isQuorate);
  const { endpoint } = reporter ?? source;
  const load =
    historyAfterMs === undefined
      ? undefined
      : await attempt(caller, (signal) =>
          gateway.callOnce('quorate/load', { historyAfterMs }, caller.token, { endpoint, signal }),
        );
  const reported = loadOf({ load })?.members.map(listedMemberOf);
  // A learner rejects the call for the list, and so does a member that wants a login.
  const known = reported ?? (previous?.view.members.length ? previous.view.members : undefined);
  const members = isFailure(list) ? (known ?? list) : (list.members ?? []).map(listedOf);
  const observed = observe(gateway.endpoints, { endpoints, source: reporter ?? source, load }, members, previous?.view);
  const omitted = { problem: 'the dashboard does not read it' };
  const unread = { hashes: omitted, prefixes: omitted, certificates: [], directories: [] };
  const connections = { failing: [], unwatched: [] };
  const { view, findings } = diagnose({ ...observed, ...unread, connections, nowMs: Date.now() }, command);
  const statuses = endpoints.map(({ reading }) => (isFailure(reading) ? reading : reading.status));
  return {
    view,
    // An endpoint that only wants a login is no outage, and it is normal that the page cannot call some members.
    findings: view.responders.length === 0 ? [] : findings.filter((one) => !isAboutOwnReach(one)),
    endpoints,
    source,
    load,
    needsLogin: [list, load ?? {}, ...statuses].some((one) => 'error' in one && failsWith(one.error, 'login')),
  };
}

const isAboutOwnReach = ({ code, severity }: Finding): boolean => code === 'member-not-examined' && severity === 'note';

function sourceOf(endpoints: readonly EndpointState[]): EndpointState {
  const rankOf = (state: EndpointState): number => {
    if (!responds(state)) return -1;
    if (state.read === 'served') return Number.MAX_SAFE_INTEGER;
    return isFailure(state.reading) ? 0 : state.reading.appliedIndex;
  };
  return endpoints.reduce((best, one) => (rankOf(one) > rankOf(best) ? one : best));
}

/** Converts the responses to the input of the doctor. */
function observe(
  addresses: readonly string[],
  { endpoints, source, load }: Pick<Examination, 'endpoints' | 'source' | 'load'>,
  members: readonly ListedMember[] | Failure,
  previous: ClusterView | undefined,
): { readonly responders: Responder[]; readonly failed: FailedEndpoint[] } {
  const listed = isFailure(members) ? [] : members;
  const urlOf = (id: bigint): string => listed.find((one) => one.id === id)?.clientUrls[0] ?? location.origin;
  const responders: Responder[] = [];
  const failed: FailedEndpoint[] = [];
  const add = (responder: Omit<Responder, 'members' | 'before'>) =>
    responders.push({ ...responder, members, before: previous?.responderOf(responder.now.id)?.now });
  for (const { endpoint: index, reading: now, read } of endpoints) {
    const address = index === undefined ? undefined : addresses[index];
    if (!isFailure(now)) {
      const canRead = now.hasLeader && !now.isLearner;
      add({ endpoint: address ?? urlOf(now.id), isGiven: true, now, read: canRead ? read : undefined });
    } else if (address !== undefined && !now.isRejection) {
      failed.push({ problem: now.problem, endpoint: address, isGiven: true, hangs: now.isTimeout === true });
    }
  }
  const reported = loadOf({ load })?.members ?? [];
  const own = isFailure(source.reading) ? undefined : metricsOf(source.reading);
  for (const member of reported) {
    const now = member.state === 'reporting' ? reportedReading(member, member.load, own) : undefined;
    if (now !== undefined && !responders.some((one) => one.now.id === now.id))
      add({ endpoint: urlOf(now.id), isGiven: false, now });
  }
  const missing = listed.filter(({ id }) => !responders.some(({ now }) => now.id === id));
  return { responders, failed: [...failed, ...missing.flatMap((member) => missingEndpoints(member, reported))] };
}
