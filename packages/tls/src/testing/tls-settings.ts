import { noTls, type TlsSettings } from '../tls-settings.ts';

/** Returns settings in which everything is disabled except for `settings`. */
export function tlsSettings(settings: Partial<TlsSettings>): TlsSettings {
  return { ...noTls, ...settings };
}
