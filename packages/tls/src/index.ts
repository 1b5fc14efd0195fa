export type { CertificateOwner } from './certificate-owner.ts';
export { missingAuthority, type Restriction, restrictionsOf } from './restrictions.ts';
export { noTls, problemWithVersions, type TlsSettings, type TlsVersion } from './tls-settings.ts';
