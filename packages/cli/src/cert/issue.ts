import { createPublicKey, randomBytes, X509Certificate } from 'node:crypto';
import { type CertificateFields, Trust, writeCertificate, writeRevocationList } from '@quorate/tls/node';
import { openIssuer, periodFromNow, timeText, validityOf } from './authorities.ts';
import { type ClusterFolder, failure, newKey } from './cluster-folder.ts';
import {
  type Authority,
  type ClusterRecord,
  currentCertificate,
  type Holder,
  type Port,
  pairPath,
  portsOf,
  revokedCertificates,
  withHolder,
} from './cluster-record.ts';
import { constraintProblem, hasNameConstraints } from './name-constraints.ts';
import { nextSerial, revokedSerials } from './serial-numbers.ts';

const loopbackHosts = ['localhost', '127.0.0.1', '::1'];
/**
 * The record keeps this number of a holder's certificates even if they seem expired, because the clock may be wrong.
 */
const keptCertificates = 4;

type Identity = Pick<CertificateFields, 'subject' | 'hosts' | 'usages'>;

/**
 * etcd takes the common name for a user, so a member's certificates have none. They also serve as client certificates:
 * among peers, and when etcd's JSON gateway connects to its own member.
 */
function identityOf(holder: Holder, signer: Authority): Identity {
  const { name } = holder;
  if (holder.kind === 'user')
    return {
      subject: holder.isAnonymous ? { organization: name } : { commonName: name },
      hosts: [],
      usages: ['client'],
    };
  const hosts = [...new Set([...holder.hosts, ...(hasNameConstraints(signer.pem) ? [] : loopbackHosts)])];
  return { subject: { organization: name }, hosts, usages: ['server', 'client'] };
}

/** Gives a holder new certificates. A renewal keeps the key, so that a member never reads half of a new pair. */
export async function issue(
  folder: ClusterFolder,
  record: ClusterRecord,
  holder: Holder,
  ports: readonly Port[] = portsOf(holder),
): Promise<ClusterRecord> {
  const certificates = holder.certificates.filter(
    (each, i, all) => each.notAfterMs > Date.now() || !ports.includes(each.port) || i >= all.length - keptCertificates,
  );
  for (const port of ports) {
    const { signer } = record.authorities[port];
    const numbered = holder.kind === 'user' && { serialNumber: nextSerial(record, holder) };
    const publicKey = await publicKeyOf(folder, record, holder, port);
    const pem = await sign(folder, signer, record.validityMs, {
      ...identityOf(holder, signer),
      publicKey,
      ...numbered,
    });
    const serial = new X509Certificate(pem).serialNumber;
    certificates.push({ port, generation: signer.generation, serial, ...validityOf(pem), pem });
  }
  return withHolder(record, {
    ...holder,
    certificates,
    ...(holder.kind === 'user' && { issued: (holder.issued ?? 0) + 1 }),
  });
}

/** A renewal needs no private key, so the operator may delete the keys here after copying the folders. */
async function publicKeyOf(folder: ClusterFolder, record: ClusterRecord, holder: Holder, port: Port) {
  const current = currentCertificate(holder, port);
  if (current !== undefined) return new X509Certificate(current.pem).publicKey;
  const keyFile = `${pairPath(holder, port)}.key`;
  const key = await folder.provideKey(keyFile);
  if (revokedCertificates(record, port).some(({ pem }) => new X509Certificate(pem).checkPrivateKey(key)))
    throw failure(`${folder.path(keyFile)} is a revoked key. Move its folder away`);
  return createPublicKey(key);
}

/** Signs a certificate that ends with its CA at the latest, and checks that a member would accept it. */
export async function sign(
  folder: ClusterFolder,
  authority: Authority,
  validityMs: number,
  fields: Identity & Pick<CertificateFields, 'publicKey' | 'serialNumber'>,
): Promise<string> {
  const { notBeforeMs, notAfterMs } = validityOf(authority.pem);
  const name = `the CA with the key ${folder.path(authority.keyFile)}`;
  if (Date.now() < notBeforeMs) throw failure(`${name} is not valid before ${timeText(notBeforeMs)}`);
  if (Date.now() > notAfterMs)
    throw failure(`${name} expired at ${timeText(notAfterMs)}. "quorate cert replace-ca start" brings in another CA`);
  const period = periodFromNow(validityMs);
  const notAfter = new Date(Math.min(period.notAfter.getTime(), notAfterMs));
  const issuer = await openIssuer(folder, authority);
  const complete = { ...fields, ...period, notAfter, isAuthority: false };
  const pem = writeCertificate(complete, issuer);
  const trust = new Trust(authority.pem);
  const certificate = new X509Certificate(pem);
  const problem =
    (await constraintProblem(authority.pem, issuer, complete)) ??
    trust.problemOfClient([certificate]) ??
    (fields.usages.includes('server') ? trust.problemOfServer(certificate.toLegacyObject())?.message : undefined);
  const owner = fields.hosts.join(', ') || Object.values(fields.subject).join();
  if (problem !== undefined)
    throw failure(`members would reject the certificate for ${owner} from ${name}: ${problem}`);
  return pem;
}

/**
 * Signs a new revocation list. etcd reads only one list, and applies it to all issuers. So this list also has the
 * certificates of earlier CAs.
 */
export async function withRevocationList(
  folder: ClusterFolder,
  record: ClusterRecord,
  port: Port,
): Promise<ClusterRecord> {
  const { signer } = record.authorities[port];
  const number = Buffer.alloc(4);
  number.writeUInt32BE(record.revoked.length + 1);
  const fields = { nextUpdate: new Date(validityOf(signer.pem).notAfterMs), number };
  const list = writeRevocationList(revokedSerials(record, port), await openIssuer(folder, signer), new Date(), fields);
  return { ...record, revocationLists: { ...record.revocationLists, [port]: list.toString('base64') } };
}

/** Returns a client certificate and its key for one connection. Neither is stored, or depends on the clock. */
export async function temporaryPair(
  folder: ClusterFolder,
  authority: Authority,
  { user, serial }: { readonly user?: string | undefined; readonly serial?: string } = {},
): Promise<{ readonly cert: string; readonly key: string }> {
  const key = newKey();
  const { notBeforeMs, notAfterMs } = validityOf(authority.pem);
  const fields: CertificateFields = {
    subject: user === undefined ? { organization: 'quorate cert' } : { commonName: user },
    publicKey: createPublicKey(key),
    notBefore: new Date(notBeforeMs),
    notAfter: new Date(notAfterMs),
    // A peer port compares the hosts of a certificate with the address of the client, unless there are none.
    hosts: [],
    isAuthority: false,
    usages: ['client'],
    serialNumber: serial === undefined ? randomBytes(16) : Buffer.from(serial, 'hex'),
  };
  const cert = writeCertificate(fields, await openIssuer(folder, authority));
  return { cert, key: key.export({ type: 'pkcs8', format: 'pem' }) as string };
}
