import type { Destination } from './destination.ts';
import type { LeaseOrigin, SourceLease } from './record.ts';

/**
 * Tells when a key returns to the lease that its source names, if the destination has a lease with that id and TTL.
 * - `never`: the key is a copy, and must not depend on the owner of the original.
 * - `verified`: the origin of the entry shows that the lease is the same one.
 * - `trusted`: the user says that the lease is the same one.
 */
export type OriginalLeasePolicy = 'never' | 'verified' | 'trusted';

/** The lease of the destination that has the id and the TTL of a lease of the source. */
export type LeaseMatch =
  | { readonly kind: 'original'; readonly id: bigint }
  /** The lease may be the original one, or that of another client. */
  | { readonly kind: 'uncertain' }
  | { readonly kind: 'none' };

/**
 * Servers and libraries generate larger ids, which do not repeat. A program that chooses a smaller id does so in every
 * cluster.
 */
const generatedIdMin = 2n ** 32n;
const verifiedLeasesMax = 10_000;

/** Finds the leases of a source that are still alive at the destination. */
export class OriginalLeases {
  private readonly destination: Destination;
  private readonly policy: OriginalLeasePolicy;
  private readonly verified = new Set<string>();

  constructor(destination: Destination, policy: OriginalLeasePolicy) {
    this.destination = destination;
    this.policy = policy;
  }

  async match(key: Uint8Array, { id: text, ttlSeconds, origin }: SourceLease): Promise<LeaseMatch> {
    const id = parseId(text);
    if (this.policy === 'never' || id === undefined) return { kind: 'none' };
    const seconds = await this.destination.ttls.secondsOf(id);
    if (seconds === undefined || seconds !== (ttlSeconds ?? seconds)) return { kind: 'none' };
    if (this.policy === 'trusted') return { kind: 'original', id };
    if (origin === undefined) return { kind: 'uncertain' };
    const name = `${text} ${origin.clusterId} ${origin.revision}`;
    if (!this.verified.has(name) && !(await this.isOriginal(key, id, origin))) return { kind: 'uncertain' };
    if (this.verified.size >= verifiedLeasesMax) this.verified.clear();
    this.verified.add(name);
    return { kind: 'original', id };
  }

  /** Clusters with the same flags have the same id, so the history decides as long as the destination has it. */
  private async isOriginal(key: Uint8Array, id: bigint, { clusterId, revision }: LeaseOrigin): Promise<boolean> {
    if (clusterId !== (await this.destination.clusterId(key))) return false;
    const earlier = await this.destination.leaseAt(key, revision);
    return earlier === 'compacted' ? id >= generatedIdMin || id <= -generatedIdMin : earlier === id;
  }
}

/** Returns undefined for a text that is no id, such as a name in a file that a person has written. */
function parseId(text: string): bigint | undefined {
  const [, sign, digits] = /^(-?)([\da-f]{1,16})$/.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const id = sign === '' ? BigInt(`0x${digits}`) : -BigInt(`0x${digits}`);
  return id === BigInt.asIntN(64, id) ? id : undefined;
}
