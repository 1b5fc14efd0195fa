import { createPublicKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { connect, TLSSocket } from 'node:tls';
import { messageOf } from '@quorate/base';
import {
  type CertificateFields,
  extensionIds,
  type Issuer,
  ParsedCertificate,
  verifyServerOptions,
  writeCertificate,
} from '@quorate/tls/node';
import { newKey } from './cluster-folder.ts';

export const hasNameConstraints = (authority: string): boolean =>
  new ParsedCertificate(new X509Certificate(authority)).elementsOf(extensionIds.nameConstraints) !== undefined;

/**
 * Returns the reason why the name constraints of a CA forbid a certificate. Node.js applies them only in a handshake,
 * so this makes a handshake in memory.
 */
export async function constraintProblem(
  authority: string,
  issuer: Issuer,
  fields: CertificateFields,
): Promise<string | undefined> {
  if (!hasNameConstraints(authority)) return undefined;
  const privateKey = newKey();
  const cert = writeCertificate({ ...fields, publicKey: createPublicKey(privateKey), usages: [] }, issuer);
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  const [near, far] = duplexPair();
  const server = new TLSSocket(far, { isServer: true, cert, key }).on('error', () => {});
  const client = connect({ ...verifyServerOptions(authority), checkServerIdentity: () => undefined, socket: near });
  try {
    await once(client, 'secureConnect');
    return undefined;
  } catch (error) {
    return messageOf(error);
  } finally {
    client.destroy();
    server.destroy();
  }
}
