export { Authority, CertificateFolder } from './authority.ts';
export { tlsSettings } from './tls-settings.ts';
