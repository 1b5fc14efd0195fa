export { noTls, problemWithVersions, type TlsSettings, type TlsVersion } from './tls-settings.ts';
