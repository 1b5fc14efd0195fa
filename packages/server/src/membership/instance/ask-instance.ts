import type { PeerClient } from '@quorate/rafthttp';
import type { ClusterInstance } from './cluster-instance.ts';
import {
  decodeInstanceReport,
  encodeInstanceMessage,
  type InstanceReport,
  type InstanceRequest,
  type Notice,
} from './instance-protocol.ts';

export interface AskingMember {
  readonly peerClient: Pick<PeerClient, 'instance'>;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly instance: Pick<ClusterInstance, 'current'>;
}

/** A request gets an election timeout for the receiver to catch up, and this time for the connection. */
export const dialSlackMs = 1_000;

/**
 * Asks the member at a peer URL who it is.
 * @returns undefined if the member does not know the request, for example because it runs etcd
 * @throws CodedError if no member responds
 */
export async function askInstance(
  { peerClient, memberId, clusterId, instance }: AskingMember,
  url: string,
  timeoutMs: number,
  question: Pick<InstanceRequest, 'catchesUp' | 'samples'> & Notice = { catchesUp: false, samples: [] },
): Promise<InstanceReport | undefined> {
  const request = encodeInstanceMessage({ clusterId, memberId, instance: instance.current, ...question });
  const text = await peerClient.instance?.(url, request, timeoutMs);
  return text === undefined ? undefined : decodeInstanceReport(text);
}
