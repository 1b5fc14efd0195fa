import { utf8FromBytes } from '@quorate/base';
import { quoted } from './file-error.ts';

/** Each function gets a number of keys, such as `2 keys`. */
const sentences = {
  leaseKept: (keys) => `the new value keeps the present lease of ${keys}, although the source has none`,
  leaseReplaced: (keys) => `the new value moves ${keys} to a new lease, which nobody renews`,
  leaseReturned: (keys) => `the source moves ${keys} from the present lease back to the original one`,
  leaseEnded: (keys) => `the cluster does not have the original lease of ${keys}, and nobody renews the new one`,
  leaseUncertain: (keys) =>
    `a lease with the id that the source names for ${keys} is alive, but may belong to another client; only "ctl import --original-leases" uses it`,
  leaseAdded: (keys) => `the source adds an expiry to ${keys} that had none`,
  alreadyPermanent: (keys) => `the cluster already has ${keys} without a lease, although the source names one`,
  sourceLeaseEnded: (keys) => `the lease of ${keys} has ended at the source, so its TTL is replaced by a minute`,
  ttlNotExported: (keys) => `the file has no TTL for the lease of ${keys}, so an import will ask for one`,
  ttlDiffers: (keys) => `the lease of ${keys} with an unchanged value is kept, although the source has another TTL`,
  skipped: (keys) => `the import skips ${keys} with another value in the cluster`,
  variable: (keys) => `variables in the value of ${keys} are stored as typed, not expanded`,
  escapes: (keys) => `backslashes in the value of ${keys} are read as escapes; single quotes keep them`,
  large: (keys) => `the value of ${keys} is larger than a member accepts by default (--max-request-bytes)`,
  empty: () => 'the source has no keys',
  emptyFile: () => 'the source has no keys, because the file is empty',
  partial: () => 'the file has only a part of the range, because it was read with a limit',
} satisfies Record<string, (keys: string) => string>;

type Cause = keyof typeof sentences;

const namesMax = 5;

/** Collects what a transfer cannot preserve. It counts the keys for each cause and names the first ones. */
export class Warnings {
  private readonly causes = new Map<Cause, { count: number; readonly names: string[] }>();

  add(cause: Cause, key?: Uint8Array | string): void {
    if (cause === 'empty' && this.causes.has('emptyFile')) return;
    const keys = this.causes.getOrInsertComputed(cause, () => ({ count: 0, names: [] }));
    if (key !== undefined && ++keys.count <= namesMax)
      keys.names.push(quoted(typeof key === 'string' ? key : utf8FromBytes(key)));
  }

  messages(): string[] {
    return [...this.causes].map(([cause, { count, names }]) => {
      const sentence = sentences[cause](count === 1 ? '1 key' : `${count} keys`);
      const others = count > namesMax ? ` and ${count - namesMax} more` : '';
      return count === 0 ? sentence : `${sentence}: ${names.join(', ')}${others}`;
    });
  }
}
