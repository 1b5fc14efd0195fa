import { type Client, connect } from '@quorate/client';
import { hasKey } from './authorities.ts';
import type { ClusterFolder } from './cluster-folder.ts';
import { type ClusterRecord, type Member, trustedAuthorities } from './cluster-record.ts';
import { temporaryPair } from './issue.ts';
import { urlOf } from './member-address.ts';
import { newestOf } from './running-members.ts';

/** Connects to members as the user root, with a certificate that is never stored. The caller closes the client. */
export async function connectAsRoot(
  folder: ClusterFolder,
  record: ClusterRecord,
  members: readonly Member[],
  timeoutMs: number,
): Promise<Client> {
  const { client: authorities } = record.authorities;
  const ca = trustedAuthorities(authorities).map(({ pem }) => pem);
  const signer = (await hasKey(folder, authorities.signer)) ? authorities.signer : newestOf(authorities);
  const tls = { ca, ...(await temporaryPair(folder, signer, { user: 'root' })) };
  const endpoints = members.map((member) => urlOf(member, 'client'));
  return connect(endpoints, { tls, timeoutMs });
}
