import type { TlsSettings } from './tls-settings.ts';

const restrictions = ['clientCertAuth', 'trustedCaFile', 'crlFile', 'allowedCommonNames', 'allowedHostnames'] as const;

/** A TLS setting that limits who may connect. */
export type Restriction = (typeof restrictions)[number];

/** Returns the restrictions that are set. */
export function restrictionsOf(settings: TlsSettings): Restriction[] {
  return restrictions.filter((key) => {
    const value = settings[key];
    return typeof value === 'boolean' ? value : value.length > 0;
  });
}

/**
 * Returns an error text if a restriction has no CA file. The CAs of the system would admit everyone who owns a domain,
 * and without any CA the names in a certificate prove nothing.
 * @param nameOf returns the name under which the user knows a setting
 */
export function missingAuthority(settings: TlsSettings, nameOf: (key: Restriction) => string): string | undefined {
  const [first] = restrictionsOf(settings);
  if (first === undefined || settings.trustedCaFile !== '') return undefined;
  return `${nameOf(first)} needs a CA that verifies the certificates: set ${nameOf('trustedCaFile')}`;
}
