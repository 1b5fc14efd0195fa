import { sharedResolver } from '@quorate/base/node';
import { type Client, connect, EtcdError } from '@quorate/client';
import { readIdentity, separateClusters } from '../separate-clusters.ts';
import { hasKey } from './authorities.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import { type ClusterRecord, type Member, membersOf, trustedAuthorities } from './cluster-record.ts';
import { temporaryPair } from './issue.ts';
import { urlOf } from './member-address.ts';
import { newestOf } from './running-members.ts';

const identityMsMax = 3_000;

/**
 * Connects to members as a user or as nobody, with a certificate that is never stored. The caller closes the client.
 */
export async function connectAs(
  user: string | undefined,
  folder: ClusterFolder,
  record: ClusterRecord,
  members: readonly Member[],
  timeoutMs: number,
): Promise<Client> {
  const { client: authorities } = record.authorities;
  const ca = trustedAuthorities(authorities).map(({ pem }) => pem);
  const signer = (await hasKey(folder, authorities.signer)) ? authorities.signer : newestOf(authorities);
  const tls = { ca, ...(await temporaryPair(folder, signer, { user })) };
  const endpoints = members.map((member) => urlOf(member, 'client'));
  return connect(endpoints, { tls, timeoutMs, connectTimeoutMs: timeoutMs, lookup: sharedResolver.lookup });
}

/**
 * Calls the cluster as the user root. It waits for members that are starting.
 * @param options `purpose` follows "cannot" in the message of a failure
 */
export async function asRoot<Result>(
  folder: ClusterFolder,
  record: ClusterRecord,
  { purpose, timeoutMs }: { readonly purpose: string; readonly timeoutMs: number },
  work: (client: Client) => Promise<Result>,
): Promise<Result> {
  const client = await connectAs('root', folder, record, membersOf(record), timeoutMs);
  try {
    await client.waitUntilReady({ waitMs: timeoutMs });
    const result = await work(client);
    // A member that is down must not delay the command for long.
    const [problem] = await problemsOfCluster(folder, record, Math.min(timeoutMs, identityMsMax));
    if (problem !== undefined) throw failure(`cannot ${purpose} on all members: ${problem}`);
    return result;
  } catch (error) {
    throw error instanceof EtcdError ? failure(`cannot ${purpose}: ${error.message}`) : error;
  } finally {
    await client.close();
  }
}

/** Finds separate clusters among the members that respond. */
export async function problemsOfCluster(
  folder: ClusterFolder,
  record: ClusterRecord,
  timeoutMs: number,
): Promise<string[]> {
  const members = membersOf(record);
  if (members.length < 2) return [];
  const identities = members.map(async (member) => {
    const client = await connectAs('root', folder, record, [member], timeoutMs);
    return readIdentity(member.name, client, timeoutMs).finally(() => client.close());
  });
  const problem = separateClusters(await Promise.all(identities));
  return problem === undefined ? [] : [problem];
}
