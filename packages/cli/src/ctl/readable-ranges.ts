import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { KeyRange } from '@quorate/api';
import { normalizeCertificates } from '@quorate/tls/node';
import type { Session } from './session.ts';

const zeroByte = Buffer.from([0]);

/** The end `\0` means all further keys. */
const isBefore = (key: Uint8Array, end: Uint8Array): boolean => zeroByte.equals(end) || Buffer.compare(key, end) < 0;
const endsEarlier = (end: Uint8Array, other: Uint8Array): boolean => !zeroByte.equals(end) && isBefore(end, other);

/**
 * Returns the ranges that the roles of the user may read, sorted and without overlaps. There are none if the name of
 * the user is unknown.
 */
export async function readableRanges(session: Session): Promise<KeyRange[]> {
  const user = userOf(session);
  if (user === undefined) return [];
  const { client, timeoutMs } = session;
  const roles = await client.auth.rolesOf(user, { timeoutMs });
  const permissions = await Promise.all(roles.map((role) => client.auth.permissionsOf(role, { timeoutMs })));
  const ranges: { key: Uint8Array; rangeEnd: Uint8Array }[] = [];
  for (const { access, key, rangeEnd } of permissions.flat().sort((a, b) => Buffer.compare(a.key, b.key))) {
    if (access === 'write') continue;
    const end = rangeEnd.length > 0 ? rangeEnd : Buffer.concat([key, zeroByte]);
    const last = ranges.at(-1);
    if (last === undefined || !isBefore(key, last.rangeEnd)) ranges.push({ key, rangeEnd: end });
    else if (endsEarlier(last.rangeEnd, end)) last.rangeEnd = end;
  }
  return ranges;
}

/** Returns the parts of the ranges that are within `bounds`. */
export function within(ranges: readonly KeyRange[], bounds: KeyRange): KeyRange[] {
  return ranges
    .map(({ key, rangeEnd }) => ({
      key: Buffer.compare(key, bounds.key) > 0 ? key : bounds.key,
      rangeEnd: endsEarlier(rangeEnd, bounds.rangeEnd) ? rangeEnd : bounds.rangeEnd,
    }))
    .filter(({ key, rangeEnd }) => isBefore(key, rangeEnd));
}

/** etcd has no call that names the caller. The name comes from the credentials, a JWT or the client certificate. */
function userOf({ settings, flags }: Session): string | undefined {
  const { credentials } = settings.options;
  if (credentials !== undefined && 'user' in credentials) return credentials.user;
  try {
    const token = flags.text('auth-jwt-token');
    if (token !== '') return JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()).username;
    const certificate = new X509Certificate(normalizeCertificates(readFileSync(flags.text('cert'))));
    return /^CN=(.*)$/m.exec(certificate.subject)?.[1];
  } catch {
    return undefined;
  }
}
