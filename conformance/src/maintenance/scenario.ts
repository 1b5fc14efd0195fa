import type { ServerKind } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';

/** A scenario for servers of one kind. Its result lines are the same for every kind. */
export interface Scenario {
  readonly name: string;
  /** The expected lines of the reference. Two kinds must not pass because they fail in the same way. */
  readonly expected: readonly string[];
  /** Returns the kinds of the members. By default the cluster has one member. */
  readonly kinds?: (kind: ServerKind) => readonly ServerKind[];
  readonly args?: readonly string[];
  /** `note` prints values that may differ. */
  readonly run: (cluster: Cluster, note: (text: string) => void) => Promise<string[]>;
}

const CALL_TIMEOUT_MS = 8000;

export const threeMembers = (kind: ServerKind): ServerKind[] => [kind, kind, kind];
export const besideEtcd = (kind: ServerKind): ServerKind[] => [kind, 'etcd37', kind];

/** Returns `ok` or the error. `format` can return a text from the response instead. */
export async function call(
  member: ClusterMember,
  method: string,
  request: Message,
  format: (message: Message) => string = () => 'ok',
): Promise<string> {
  const result = await member.call(method, request, CALL_TIMEOUT_MS);
  return result.ok ? format(result.message) : `${result.code} ${result.details}`;
}

export function put(member: ClusterMember, key: string, value: string): Promise<string> {
  return call(member, 'KV.Put', { key: Buffer.from(key), value: Buffer.from(value) });
}

/** Returns whether the current process has logged this message. */
export function hasLogged(member: ClusterMember, message: string): boolean {
  return member.server?.child.log.includes(`"msg":"${message}"`) === true;
}
