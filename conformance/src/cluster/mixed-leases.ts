import { sleep, waitUntil } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import { ELECTION_TIMEOUT_MS } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { errorText } from '../support/text.ts';
import { waitFor } from '../support/wait-for.ts';
import type { LiveCluster } from './live-cluster.ts';
import type { MixedPart } from './mixed-part.ts';
import { amongEtcd } from './mixed-part.ts';

/**
 * Checks leases with leaders of both kinds: time to live, renewals through every member, and expiry after a leader
 * change.
 */

const LONG_TTL = 100;
const SHORT_TTL = 4;
const RENEWALS = 8;
const RENEWAL_EVERY_MS = 1000;
/** Members check for expired leases every half second; the rest is for a busy machine. */
const EXPIRY_SLACK_MS = 3000;
const CALL_TIMEOUT_MS = 8000;

/** Repeats the call during a leader change. */
async function call(member: ClusterMember, method: string, request: Message): Promise<Message> {
  let last = '';
  return waitFor(`${method} at ${member.name}`, CALL_TIMEOUT_MS, async () => {
    const result = await member.call(method, request, CALL_TIMEOUT_MS);
    if (result.ok) return result.message;
    last = result.details;
    return undefined;
  }).catch((error: unknown) => {
    throw new Error(`${errorText(error)}: ${last}`);
  });
}

async function grant(member: ClusterMember, id: string, ttl: number): Promise<void> {
  await call(member, 'Lease.LeaseGrant', { ID: id, TTL: ttl });
  await call(member, 'KV.Put', { key: leaseKey(id), value: Buffer.from('leased'), lease: id });
}

function leaseKey(id: string): Buffer {
  return Buffer.from(`lease/${id}`);
}

/** Returns the time to live in the response; -1 for an unknown lease. */
async function keepAlive(member: ClusterMember, id: string): Promise<number> {
  const call = member.connection.duplex('Lease.LeaseKeepAlive');
  call.send({ ID: id });
  await call.until(() => call.received.length > 0, CALL_TIMEOUT_MS);
  call.cancel();
  const [result] = call.received;
  if (result === undefined) throw new Error(`keep-alive at ${member.name}: ${call.end?.details ?? 'no response'}`);
  return Number(result.TTL) === 0 ? -1 : Number(result.TTL);
}

/** Checks that every member returns the same lease and renews it, with any leader. */
async function checkEverywhere(live: LiveCluster, id: string): Promise<string[]> {
  const problems: string[] = [];
  for (const member of live.cluster.members) {
    const renewed = await keepAlive(member, id);
    if (renewed !== LONG_TTL) problems.push(`${member.name} renews for ${renewed} s`);
    const timeToLive = await call(member, 'Lease.LeaseTimeToLive', { ID: id, keys: true });
    const ttl = Number(timeToLive.TTL);
    // A new leader adds an election timeout to the remaining time.
    if (timeToLive.grantedTTL !== String(LONG_TTL) || ttl < LONG_TTL - 5 || ttl > LONG_TTL + 2) {
      problems.push(`${member.name} reports ${timeToLive.grantedTTL} s granted, ${ttl} s left`);
    }
    const keys = (timeToLive.keys as Buffer[]).map(String);
    if (keys.join() !== String(leaseKey(id))) problems.push(`${member.name} reports the keys ${keys}`);
    const listed = (await call(member, 'Lease.LeaseLeases', {})).leases as Message[];
    if (!listed.some((lease) => String(lease.ID) === id)) problems.push(`${member.name} does not list it`);
  }
  return problems;
}

async function hasKey(member: ClusterMember, id: string): Promise<boolean> {
  return ((await call(member, 'KV.Range', { key: leaseKey(id) })).kvs as Message[]).length > 0;
}

/** Checks that a lease expires after its time to live, and at most about that time after the last leader change. */
async function checkExpiry(at: ClusterMember, id: string, sinceMs: number, startedMs: number): Promise<string[]> {
  const latestMs = SHORT_TTL * 1000 + ELECTION_TIMEOUT_MS + EXPIRY_SLACK_MS;
  await waitUntil(`the expiry of lease ${id}`, latestMs, async () => !(await hasKey(at, id)));
  const tookMs = Date.now() - sinceMs;
  if (Date.now() - startedMs < SHORT_TTL * 1000) return [`it expired after ${Date.now() - startedMs} ms`];
  return tookMs > latestMs ? [`it expired ${tookMs} ms after the leader took over`] : [];
}

async function expireAfterMove(live: LiveCluster, from: ClusterMember, to: ClusterMember, id: string): Promise<void> {
  await live.cluster.moveLeader(from);
  // A transfer between two members of Quorate does not restart the time to live.
  const startedMs = Date.now();
  await grant(from, id, SHORT_TTL);
  if (to !== from) await live.cluster.moveLeader(to);
  const problems = await checkExpiry(from, id, Date.now(), startedMs);
  const move = to === from ? `under ${to.kind}` : `granted under ${from.kind}, expired under ${to.kind}`;
  live.report.verdict(`${live.name}: ${move}`, problems);
}

/** Checks that renewals through a follower keep a lease alive, and that it expires without them. */
async function renewThroughFollower(
  live: LiveCluster,
  leader: ClusterMember,
  via: ClusterMember,
  id: string,
): Promise<void> {
  await live.cluster.moveLeader(leader);
  await grant(via, id, SHORT_TTL);
  const problems: string[] = [];
  let renewedMs = Date.now();
  for (let count = 0; count < RENEWALS; count++) {
    await sleep(RENEWAL_EVERY_MS);
    renewedMs = Date.now();
    const ttl = await keepAlive(via, id);
    if (ttl !== SHORT_TTL) problems.push(`renewal ${count + 1} returns ${ttl}`);
  }
  if (!(await hasKey(via, id))) problems.push('its key is missing although the lease was renewed');
  problems.push(...(await checkExpiry(via, id, renewedMs, renewedMs)));
  live.report.verdict(`${live.name}: renewed through ${via.kind} with ${leader.kind} leading`, problems);
}

async function checkLeases(live: LiveCluster): Promise<void> {
  const [etcdMember, memberUnderTest] = live.cluster.members as [ClusterMember, ClusterMember];
  // The history of the clients does not know that these keys expire.
  await live.stopWriting();
  await grant(etcdMember, '1000', LONG_TTL);
  for (const leader of live.cluster.members) {
    await live.cluster.moveLeader(leader);
    const problems = await checkEverywhere(live, '1000');
    live.report.verdict(`${live.name}: every member with ${leader.kind} ${leader.name} leading`, problems);
  }
  await expireAfterMove(live, etcdMember, memberUnderTest, '1001');
  await expireAfterMove(live, memberUnderTest, etcdMember, '1002');
  await expireAfterMove(live, memberUnderTest, memberUnderTest, '1003');
  await expireAfterMove(live, etcdMember, etcdMember, '1004');
  await renewThroughFollower(live, etcdMember, memberUnderTest, '1005');
  await renewThroughFollower(live, memberUnderTest, etcdMember, '1006');
  live.report.verdict(`${live.name}: hashes of all members`, await live.cluster.compareHashes());
}

export const leasePart: MixedPart = { name: 'leases', quick: false, kinds: amongEtcd, run: checkLeases };
