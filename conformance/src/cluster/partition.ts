import { cutLink, sleep, waitUntil } from '@quorate/harness';
import type { PeerNetwork } from '@quorate/testing/network';
import type { CallResult } from '../grpc/connection.ts';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { failureText } from './write-recorder.ts';

/** A network partition of the test. */
export interface Partition {
  readonly name: string;
  readonly victim: 'leader' | 'follower';
  /** The cut links of the victim: in both directions to all others, in one direction, or to one other member. */
  readonly direction: 'both' | 'in' | 'out' | 'one link';
  /** Tells whether connections are reset. Otherwise they stay open and carry no data. */
  readonly reset: boolean;
  /** The additional latency in each direction. */
  readonly delayMs: number;
}

const plain = { reset: false, delayMs: 0 } as const;

/** The quick form uses the first ones. */
export const partitions: readonly Partition[] = [
  { ...plain, name: 'the leader isolated', victim: 'leader', direction: 'both' },
  { ...plain, name: 'the leader cannot send', victim: 'leader', direction: 'out' },
  { ...plain, name: 'the leader cannot receive', victim: 'leader', direction: 'in' },
  { ...plain, name: 'the leader isolated, connections reset', victim: 'leader', direction: 'both', reset: true },
  { ...plain, name: 'the leader isolated in a slow network', victim: 'leader', direction: 'both', delayMs: 25 },
  { ...plain, name: 'a follower isolated', victim: 'follower', direction: 'both' },
  { ...plain, name: 'a follower cannot receive', victim: 'follower', direction: 'in' },
  { ...plain, name: 'no link between a follower and the leader', victim: 'follower', direction: 'one link' },
];
export const QUICK_PARTITIONS = 3;

export function apply(partition: Partition, network: PeerNetwork, victim: ClusterMember, leader: ClusterMember): void {
  const { direction, reset } = partition;
  if (partition.delayMs > 0) network.delayAll(partition.delayMs);
  if (direction === 'one link') cutLink(network, victim.name, leader.name, { reset });
  else network.isolate(victim.name, direction, { reset });
}

/**
 * Returns whether followers receive nothing from the old leader, so that they elect a new one after their own timeout.
 */
export function isLeaderSilent({ victim, direction }: Partition): boolean {
  return victim === 'leader' && (direction === 'both' || direction === 'out');
}

const LEADER_WAIT_MS = 20_000;
const LEADER_POLL_MS = 10;

/** Waits until one of `among` other than `old` is the leader; returns the time in milliseconds. */
export async function timeToNewLeader(
  cluster: Cluster,
  among: readonly ClusterMember[],
  old: ClusterMember,
): Promise<number> {
  const began = Date.now();
  const elected = async (): Promise<boolean> => {
    const leader = await cluster.leader(among);
    return leader !== undefined && leader !== old;
  };
  await waitUntil(`a leader other than ${old.name}`, LEADER_WAIT_MS, elected, LEADER_POLL_MS);
  return Date.now() - began;
}

/** A write to a member that cannot commit it. */
export interface MinorityWrite {
  readonly key: string;
  readonly result: CallResult;
  readonly tookMs: number;
}

// This is longer than the timeout of the member: five seconds and two election timeouts.
const MINORITY_TIMEOUT_MS = 10_000;
const MINORITY_WRITES = 8;
const MINORITY_INTERVAL_MS = 250;

/**
 * The errors that a member without a quorum may return for a write. etcd 3.4 has no own code for an expired timeout.
 */
const MINORITY_ERRORS = [
  /^UNAVAILABLE etcdserver: request timed out(, possibly due to (previous leader failure|connection lost))?$/,
  /^UNAVAILABLE etcdserver: leader changed$/,
  /^DEADLINE_EXCEEDED (etcdserver: )?context deadline exceeded$/,
  /^UNKNOWN context deadline exceeded$/,
];

export async function writeToMinority(member: ClusterMember, prefix: string): Promise<MinorityWrite[]> {
  const sending = Array.from({ length: MINORITY_WRITES }, async (_, index): Promise<MinorityWrite> => {
    await sleep(index * MINORITY_INTERVAL_MS);
    const key = `${prefix}/${index}`;
    const began = Date.now();
    const request = { key: Buffer.from(key), value: Buffer.from('minority') };
    const result = await member.call('KV.Put', request, MINORITY_TIMEOUT_MS);
    return { key, result, tookMs: Date.now() - began };
  });
  return Promise.all(sending);
}

export function checkMinorityErrors(writes: readonly MinorityWrite[]): string[] {
  return writes.flatMap(({ key, result, tookMs }) => {
    if (result.ok) return [`${key} was acknowledged`];
    const text = failureText(result);
    return MINORITY_ERRORS.some((pattern) => pattern.test(text)) ? [] : [`${key}: ${text} after ${tookMs} ms`];
  });
}
