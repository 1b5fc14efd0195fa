import { services } from '@quorate/api';
import { NodeClock } from '@quorate/base/node';
import {
  type Certificate,
  ClusterView,
  type FailedEndpoint,
  type Failure,
  isFailure,
  isSameAddress,
  type ListedMember,
  type Observations,
  type Prefixes,
  type Responder,
  statusOf,
} from '@quorate/doctor';
import type { Session } from '../../session.ts';
import { findUnlimitedCertificates } from './authentication.ts';
import { compareMembers } from './compare-members.ts';
import { watchConnections } from './connections.ts';
import { handshake, ownCertificates } from './handshake.ts';
import { readHashes } from './hashes.ts';
import { findOpenPorts } from './open-ports.ts';
import { surveyPrefixes } from './prefixes.ts';
import { Prober } from './prober.ts';
import { readStoredData } from './stored-data.ts';
import { networkStranger } from './stranger.ts';

const { MemberList } = services.Cluster.methods;
const { Range } = services.KV.methods;

/** The doctor tries at most so many advertised URLs. */
const advertisedUrlsMax = 64;
const readAttemptsMax = 2;
/** The search for large prefixes ends at these limits, or after `--command-timeout`. */
const surveyRequestsMax = 500;
const surveyBytesMax = 64 * 1024 * 1024;
/** A request cannot limit the size of its response, so pages are short unless the whole database is small. */
const shortPageKeys = 32;
const longPageKeys = 10_000;
const smallDatabaseBytes = 16 * 1024 * 1024;

export interface ObserveOptions {
  readonly separator: Buffer;
  readonly isQuick: boolean;
  readonly isMoveRequested: boolean;
  readonly directories: Observations['directories'];
}

/**
 * Reads everything that the checks need. A fixed number of phases follow each other, and each ends within
 * `--command-timeout`. Beside them, the doctor watches the connections between the members for some seconds, and tries
 * their ports.
 */
export async function observe(
  session: Session,
  { separator, isQuick, isMoveRequested, directories }: ObserveOptions,
): Promise<Observations> {
  // This rejects endpoints that are no addresses, as other commands do. It opens no connection.
  session.connect(session.endpoints);
  const prober = new Prober(session);
  await prober.logIn();
  const { found, failed, certificates } = await visitMembers(session, prober);
  const view = new ClusterView(found, failed);
  const { responders: examined } = view;
  const clock = new NodeClock();
  const watching = watchConnections({ clock, read: (url) => prober.read(url) }, view, isQuick);
  const probing = findOpenPorts(networkStranger(session, prober), view);
  const omitted = { problem: '--quick is set' };
  const hashes = isQuick ? omitted : await readHashes(prober, examined);
  const compared = await compareMembers({ clock, prober }, view, { hashes, isQuick, isMoveRequested });
  const prefixes = isQuick ? omitted : await readPrefixes(prober, examined, separator);
  const [connections, ports] = await Promise.all([watching, probing]);
  const responders = await Promise.all(found.map((one) => (examined.includes(one) ? conclude(prober, one) : one)));
  // etcd appends the calls for users and roles to the log. They come last, so that an idle cluster is seen as idle.
  const stored =
    isMoveRequested || view.isMixed ? await readStoredData({ clock, prober }, view, isMoveRequested) : undefined;
  const unlimitedCertificates = await findUnlimitedCertificates(
    { prober },
    new ClusterView(responders, failed),
    certificates,
  );
  const move = { ...compared, stored, isMoveRequested };
  const access = { certificates, ports, unlimitedCertificates };
  return { nowMs: Date.now(), responders, failed, connections, hashes, prefixes, directories, ...access, ...move };
}

/** Reads the state at the endpoints, and then at the URLs of the other members. */
export async function visitMembers(session: Session, prober: Prober) {
  const { tls } = session.settings.options;
  const found: Responder[] = [];
  const failed: FailedEndpoint[] = [];
  const certificates: Certificate[] = ownCertificates(tls);
  const visit = async (endpoints: readonly string[], isGiven: boolean): Promise<void> => {
    const visits = [...new Set(endpoints)].map(async (endpoint) => {
      const [now, list, connection] = await Promise.all([
        prober.read(endpoint),
        prober.call(endpoint, MemberList, { linearizable: false }),
        handshake(endpoint, tls, prober.timeoutMs),
      ]);
      return { endpoint, now, list, ...connection };
    });
    for (const { endpoint, now, list, chain, isAccepted } of await Promise.all(visits)) {
      certificates.push(...chain);
      const hangs = isAccepted && isFailure(now) && now.isTimeout === true;
      if (isFailure(now)) failed.push({ ...now, endpoint, isGiven, hangs, isRejection: isAccepted && !hangs });
      else if (isFailure(list)) found.push({ endpoint, isGiven, now, members: list });
      else found.push({ endpoint, isGiven, now, members: list.members, clusterId: list.header?.clusterId });
    }
  };
  await visit(session.endpoints, true);
  const visitListed = (members: readonly ListedMember[]): Promise<void> => {
    const isNew = (url: string) => ![...found, ...failed].some(({ endpoint }) => isSameAddress(endpoint, url));
    return visit(members.flatMap(({ clientUrls }) => clientUrls.filter(isNew)).slice(0, advertisedUrlsMax), false);
  };
  await visitListed(new ClusterView(found, failed).members.filter(({ presence }) => presence !== 'responds'));
  // The operator must stop each member of the history that is given up.
  const { rivals } = new ClusterView(found, failed);
  await visitListed(
    rivals.flatMap(({ now, members }) => (isFailure(members) ? [] : members.filter(({ id }) => id !== now.id))),
  );
  return { found, failed, certificates };
}

/**
 * Reads the state again, which tells lasting states from momentary ones, and tests whether the leader that it names has
 * a majority.
 */
async function conclude(prober: Prober, first: Responder): Promise<Responder> {
  const readAgain = async (last: Responder): Promise<Responder> => {
    const now = await prober.read(first.endpoint);
    return isFailure(now) || now.id !== first.now.id ? last : { ...first, now, before: first.now };
  };
  let responder = await readAgain(first);
  for (let attempt = 1; responder.now.hasLeader && !responder.now.isLearner; attempt++) {
    const read = await prober.readLinearizably(first.endpoint);
    if (read === 'served') return { ...responder, read };
    const term = statusOf(responder.now)?.term;
    responder = await readAgain(responder);
    // An election makes a read fail in a healthy cluster too.
    const isSameTerm = term !== undefined && term === statusOf(responder.now)?.term;
    if (isSameTerm || attempt === readAttemptsMax) return { ...responder, read };
  }
  return responder;
}

async function readPrefixes(
  prober: Prober,
  responders: readonly Responder[],
  separator: Buffer,
): Promise<Prefixes | Failure> {
  // A follower takes the load if there is one.
  const source = responders.find(({ now }) => now.hasLeader && !now.isLeader && !now.isLearner) ?? responders[0];
  if (source === undefined) return { problem: 'no member responds' };
  const startMs = performance.now();
  let [requests, bytes, revision] = [0, 0, 0];
  const elapsedMs = (): number => performance.now() - startMs;
  return surveyPrefixes({
    separator,
    pageKeys: source.now.bytesInUse <= smallDatabaseBytes ? longPageKeys : shortPageKeys,
    spent: () => Math.max(requests / surveyRequestsMax, bytes / surveyBytesMax, elapsedMs() / prober.timeoutMs),
    read: async (range, limit) => {
      const request = Range.request.create({ ...range, limit, revision, serializable: true });
      const leftMs = Math.max(1, Math.ceil(prober.timeoutMs - elapsedMs()));
      const page = await prober.call(source.endpoint, Range, request, leftMs);
      requests++;
      if (isFailure(page)) return page;
      revision ||= page.header?.revision ?? 0;
      for (const { key, value } of page.kvs) bytes += key.length + value.length;
      return page;
    },
  });
}
