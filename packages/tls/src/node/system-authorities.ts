import { readFile } from 'node:fs/promises';

/** The files in which systems store their trusted authorities, in the order in which Go searches them. */
const bundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/**
 * Returns the authorities that this machine trusts (PEM), or those in the file of `SSL_CERT_FILE`. Returns undefined if
 * there are no such authorities. Node.js then uses its built-in authorities.
 * @throws the file system's error if the file of `SSL_CERT_FILE` cannot be read
 */
export async function readSystemAuthorities(): Promise<Buffer | undefined> {
  const named = process.env.SSL_CERT_FILE;
  if (named !== undefined && named !== '') return readFile(named);
  for (const path of bundles) {
    const bundle = await readFile(path).catch(() => undefined);
    if (bundle !== undefined) return bundle;
  }
  return undefined;
}

/** Returns the authorities of the system, which etcd trusts, and those that the user has added to Node.js. */
export async function readDefaultAuthorities(): Promise<Buffer | undefined> {
  const system = await readSystemAuthorities();
  // Node.js also ignores this variable if it cannot read the file.
  const added = await readFile(process.env.NODE_EXTRA_CA_CERTS ?? '').catch(() => undefined);
  return system && added ? Buffer.concat([system, Buffer.from('\n'), added]) : system;
}
