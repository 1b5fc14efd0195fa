/* A setting that restricts access ends the start if the member would not read it, because of its name or its place. */
import { distance } from 'fastest-levenshtein';
import { type Flag, fileOnlySettings, flags } from './flag-table.ts';
import { nearestName } from './name-hints.ts';
import { UsageError } from './parse.ts';
import { checkValue } from './values.ts';

const certificateSetting = /cert.?auth|trusted.?ca|crl|allowed.?(?:cn|host)/;
const otherRestrictions = [
  ...['cors', 'host-whitelist', 'enable-grpc-gateway', 'enable-dashboard', 'cipher-suites', 'tls-min-version'],
  ...['initial-auth', 'initial-root-password-file', 'join-token-file'],
];
const securitySections = ['client-transport-security', 'peer-transport-security', 'clienttlsinfo', 'peertlsinfo'];

/** The settings that limit who may use a member. */
export const restrictingFlags: readonly Flag[] = [...flags, ...fileOnlySettings].filter(
  ({ name }) => certificateSetting.test(name) || otherRestrictions.includes(name),
);

const restrictingNames = new Set([...restrictingFlags.map(({ name }) => name), ...securitySections]);
const knownNames = [...flags.map(({ name }) => name), ...restrictingNames];

/**
 * Tells whether a key or a variable is meant to restrict access, even if its name is misspelt.
 * @param name a key of the configuration file, or a variable without `ETCD_`
 * @param value may be a map, whose keys then count too
 */
export function seemsToRestrict(name: string, value: unknown): boolean {
  if (isOff(value)) return false;
  const spelled = name.toLowerCase().replaceAll('_', '-');
  if (certificateSetting.test(spelled) || isMisspelt(spelled, value)) return true;
  // One level is enough for a section, and an alias can make a map contain itself.
  const entries = typeof value === 'object' ? Object.entries(value as object) : [];
  return entries.some(([key, inner]) => certificateSetting.test(key.toLowerCase()) && !isOff(inner));
}

/** Scripts have variables such as `ETCD_CERTS` and `ETCD_CLIENT_CERT_PATH`, which only resemble a setting. */
function isMisspelt(spelled: string, value: unknown): boolean {
  const name = nearestName(spelled, knownNames) ?? '';
  if (!restrictingNames.has(name) || distance(spelled, name) > name.length / 8) return false;
  const flag = restrictingFlags.find((one) => one.name === name);
  return flag?.kind !== 'bool' || 'value' in checkValue(flag, String(value));
}

/** Tells whether the last key of a path in the configuration file is meant to restrict access. */
export function isRestrictingKey(path: readonly string[], value: unknown): boolean {
  const isInSection = path.length > 1 && securitySections.includes(path[0]?.toLowerCase() ?? '');
  return isInSection ? !isOff(value) : seemsToRestrict(path.at(-1) ?? '', value);
}

/** Templates of configuration files list settings with such values. */
function isOff(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length === 0;
  return ['', 'false', '0', '*', 'null', 'undefined'].includes(String(value).toLowerCase());
}

/** @throws UsageError */
export function refuseMisplaced(setting: string, cause: string, remedy: string): never {
  throw new UsageError(`${setting} would not restrict access, since ${cause}: ${remedy}`, 1, 'verify');
}
