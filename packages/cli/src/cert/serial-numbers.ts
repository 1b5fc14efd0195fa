// The serial numbers of a user follow from its name. So a cluster folder from a backup can also revoke the certificates
// that were issued after that backup.
import { createHmac } from 'node:crypto';
import { type ClusterRecord, type Holder, type Port, revokedCertificates, type User } from './cluster-record.ts';

/** A revocation covers this number of renewals that the record may not know. */
const unknownRenewalsMax = 32;

export const serialSecretOf = ({ serialSecret, joinToken }: ClusterRecord): string => serialSecret ?? joinToken;

/** @param earlier are the holders that were revoked before this user, whose name they may have had */
function serialOf(record: ClusterRecord, earlier: readonly Holder[], { name }: User, index: number): Buffer {
  const namesakes = earlier.filter((each) => each.name === name).length;
  return createHmac('sha256', serialSecretOf(record))
    .update(`serial ${name} ${namesakes} ${index}`)
    .digest()
    .subarray(0, 16);
}

export const nextSerial = (record: ClusterRecord, user: User): Buffer =>
  serialOf(record, record.revoked, user, user.issued ?? 0);

export function revokedSerials(record: ClusterRecord, port: Port): Buffer[] {
  const known = revokedCertificates(record, port).map(({ serial }) => Buffer.from(serial, 'hex'));
  const later = record.revoked.flatMap((holder, i) => {
    if (holder.kind !== 'user' || port !== 'client') return [];
    const [earlier, issued] = [record.revoked.slice(0, i), holder.issued ?? 0];
    return Array.from({ length: unknownRenewalsMax }, (_, ahead) => serialOf(record, earlier, holder, issued + ahead));
  });
  return [...known, ...later];
}
