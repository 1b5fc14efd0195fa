import type { ServerKind } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { errorText } from '../support/text.ts';

/** A scenario for servers of one kind. Its result lines are the same for every kind. */
export interface Scenario {
  readonly name: string;
  /** The expected lines of the reference. Two kinds must not pass because they fail in the same way. */
  readonly expected: readonly string[];
  /** `note` prints values that may differ. */
  readonly run: (kind: ServerKind, directory: string, note: (text: string) => void) => Promise<string[]>;
}

const CALL_TIMEOUT_MS = 8000;

/** Starts a cluster, runs `body` and stops the cluster. */
export async function withCluster(
  kinds: readonly ServerKind[],
  directory: string,
  extraArgs: readonly string[],
  body: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const cluster = await Cluster.start({ kinds, directory, extraArgs: () => extraArgs });
  try {
    await body(cluster);
  } catch (error) {
    throw new Error(`${kinds.join(', ')}: ${errorText(error)}\n${cluster.logTails()}`);
  } finally {
    await cluster.close();
  }
}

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
  const { child } = member.server ?? {};
  return child !== undefined && `${child.stdout}${child.stderr}`.includes(`"msg":"${message}"`);
}
