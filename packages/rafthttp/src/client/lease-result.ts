import type { PeerLeaseResult } from '../peer-client.ts';
import type { PeerResponse } from '../peer-http.ts';
import { errorText } from '../protocol/responses.ts';

const leaseNotFoundText = 'lease not found';

/** Reads the response to one of etcd's requests about a lease. `found` decodes the body of a successful response. */
export function leaseResult<Found>(reply: PeerResponse, found: () => Found): PeerLeaseResult<Found> {
  if (reply.status === 200) return { kind: 'found', lease: found() };
  const text = errorText(reply.body);
  // A 404 with another text comes from an older or another server. It does not mean that the lease is missing.
  if (reply.status === 404 && text === leaseNotFoundText) return { kind: 'not-found' };
  return { kind: 'retry', reason: `status ${reply.status}: ${text}` };
}
