import { type Client, connect, EtcdError } from '@quorate/client';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import { type ClusterRecord, membersOf, trustedAuthorities } from './cluster-record.ts';
import { temporaryPair } from './issue.ts';
import { urlOf } from './member-address.ts';

/**
 * Calls the running cluster as the user root, with a certificate that is never stored.
 * @param options `purpose` follows "cannot" in the message of a failure
 */
export async function asRoot<Result>(
  folder: ClusterFolder,
  record: ClusterRecord,
  { purpose, timeoutMs }: { readonly purpose: string; readonly timeoutMs: number },
  work: (client: Client) => Promise<Result>,
): Promise<Result> {
  const { client: authorities } = record.authorities;
  const ca = trustedAuthorities(authorities).map(({ pem }) => pem);
  const tls = { ca, ...(await temporaryPair(folder, authorities.signer, { user: 'root' })) };
  const endpoints = membersOf(record).map((each) => urlOf(each, 'client'));
  const client = connect(endpoints, { tls, timeoutMs, connectTimeoutMs: timeoutMs });
  try {
    return await work(client);
  } catch (error) {
    throw error instanceof EtcdError ? failure(`cannot ${purpose}: ${error.message}`) : error;
  } finally {
    await client.close();
  }
}
