// Stands in for cert-manager: it issues each Certificate once, with the names and usages that the object lists.
import { existsSync, readFileSync } from 'node:fs';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { type ApiList, type HttpsClient, patientMs } from './https-client.ts';

type Namespaced = { metadata: { name: string; namespace: string } };
type Issuer = Namespaced & { spec: { ca?: { secretName: string } } };
type Certificate = Namespaced & {
  spec: Partial<Record<'dnsNames' | 'ipAddresses' | 'usages', string[]>> & {
    isCA?: boolean;
    commonName: string;
    secretName: string;
    issuerRef: { name: string };
  };
};

const purposes: Record<string, string> = { 'server auth': 'serverAuth', 'client auth': 'clientAuth' };

/** Writes NAME.crt and NAME.key. Without `ca`, the certificate signs itself. */
export function issue(site: DeploySite, name: string, subject: string, extensions: string[], ca?: string) {
  return site.run(
    ...(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'] as const),
    ...['-subj', subject, '-keyout', `${name}.key`, '-out', `${name}.crt`],
    ...extensions.flatMap((extension) => ['-addext', extension]),
    ...(ca === undefined ? [] : ['-CA', `${ca}.crt`, '-CAkey', `${ca}.key`]),
  );
}

/** Creates the secrets of the certificates whose issuers are ready. */
export async function issueCertificates(site: DeploySite, api: HttpsClient): Promise<void> {
  const list = async <Item>(resource: string) =>
    (await api.call<ApiList<Item>>(`/apis/cert-manager.io/v1/${resource}`, undefined, patientMs)).items;
  const issuers = await list<Issuer>('issuers');
  const isIssued = (name: string) => existsSync(site.path(`${name}.crt`));
  for (const {
    spec,
    metadata: { namespace },
  } of await list<Certificate>('certificates')) {
    const { secretName, dnsNames = [], ipAddresses = [], usages = [] } = spec;
    const name = `${namespace}.${secretName}`;
    const issuer = issuers.find(
      ({ metadata }) => metadata.namespace === namespace && metadata.name === spec.issuerRef.name,
    );
    const ca = issuer?.spec.ca && `${namespace}.${issuer.spec.ca.secretName}`;
    if (isIssued(name) || issuer === undefined || (ca !== undefined && !isIssued(ca))) continue;
    const extensions = [
      'basicConstraints=CA:FALSE',
      `extendedKeyUsage=${usages.flatMap((usage) => purposes[usage] ?? [])}`,
      `subjectAltName=${[...dnsNames.map((host) => `DNS:${host}`), ...ipAddresses.map((address) => `IP:${address}`)]}`,
    ];
    await issue(site, name, `/CN=${spec.commonName}`, spec.isCA ? [] : extensions, ca);
    const read = (file: string) => readFileSync(site.path(file), 'utf8');
    const stringData = {
      'tls.crt': read(`${name}.crt`),
      'tls.key': read(`${name}.key`),
      'ca.crt': read(`${ca ?? name}.crt`),
    };
    await api.call(`/api/v1/namespaces/${namespace}/secrets`, { metadata: { name: secretName }, stringData });
  }
}
