import { BucketId } from '@quorate/storage';
import { counted, listed } from '@quorate/text-formats';
import { noChecksumsText } from '../directory/salvage-files.ts';
import { type BuiltState, lostLeaseSeconds } from './build-state.ts';
import type { KeyCounts } from './finish-state.ts';
import { authBucketIds } from './plain-buckets.ts';
import type { Revisions } from './positions.ts';
import type { SecuredAuth } from './secure-auth.ts';

/** All that a salvage has found out about its result. */
export interface SalvageFacts {
  readonly state: BuiltState;
  readonly counts: KeyCounts;
  readonly auth: SecuredAuth;
  /** Tells whether writes after the salvaged state existed. */
  readonly end: 'complete' | 'uncertain' | 'lost';
  /** The state has all writes up to this revision, except those in the lost revisions. */
  readonly revision: number;
  /** Records come from pages without checksums. */
  readonly lacksChecksums: boolean;
  /** The state comes from a log of etcd alone, which may have begun on a database with keys. */
  readonly mayLackBeginning: boolean;
  readonly hadCorruptAlarm: boolean;
}

const rangesMax = 5;

function rangesText(ranges: readonly Revisions[]): string {
  const texts = ranges.slice(0, rangesMax).map(({ first, last }) => {
    if (last === Infinity) return `an unknown number from ${first} on`;
    return first === last ? `${first}` : `${first} to ${last}`;
  });
  return listed(ranges.length > rangesMax ? [...texts, counted(ranges.length - rangesMax, 'more range')] : texts);
}

const endTexts = {
  complete: () => undefined,
  uncertain: (revision: number) => `The log ends with a torn record, so writes after revision ${revision} may be lost.`,
  lost: (revision: number) =>
    `Writes after revision ${revision} are lost, including any changes of users, roles and leases.`,
};

/** Returns the sentences that tell a person what the salvage loses, and what it cannot know. */
export function describeSalvage(facts: SalvageFacts): string[] {
  const { state, counts, auth, end, revision } = facts;
  const { lost, damagedBuckets, skippedRequests } = state.doubts;
  const keys = (count: number) => counted(count, 'key');
  const lacksUsers = authBucketIds.some((id) => damagedBuckets.has(id));
  const sentences = [
    endTexts[end](revision),
    facts.mayLackBeginning &&
      'The state comes from the log alone. If etcd once started on a database without its log, the keys and users of that database are lost.',
    lost.length > 0 &&
      `These revisions are lost or incomplete: ${rangesText(lost)}. Keys that were last written there may be missing, even if the report does not name them.`,
    counts.missing > 0 && `The report names ${keys(counts.missing)} that may be missing.`,
    counts.outdated > 0 && `${keys(counts.outdated)} may have an old value, or may have been deleted.`,
    counts.unchecked > 0 &&
      `${keys(counts.unchecked)} may have a damaged value or name: a checksum or another copy shows damage, but not its place. If a name is damaged, the true key lacks that write.`,
    counts.unconfirmed > 0 &&
      `${keys(counts.unconfirmed)} got a value from a creation at the beginning of the log. Nothing proves that the creation has succeeded.`,
    skippedRequests > 0 &&
      `The salvage skips ${counted(skippedRequests, 'request')} of the log, whose effect depends on lost data.`,
    counts['lost-write'] > 0 && `${keys(counts['lost-write'])} may lack a write that the log has.`,
    state.doubts.hasInexactKeys &&
      'Keys that were written from the log may have other versions and revisions than before.',
    damagedBuckets.has(BucketId.lease) && 'Leases may be lost.',
    counts.newLeases > 0 &&
      `Keys need ${counted(counts.newLeases, 'lost lease')}. They expire unless a client keeps the lease alive within ${lostLeaseSeconds} s after the start.`,
    auth.isEnabled && lacksUsers && 'Users and roles may be missing or outdated.',
    auth.isSwitchedOn &&
      'Authentication may have been on, so it is on now. If it was off, run "quorate ctl auth disable --user=root".',
    auth.password !== undefined && 'The user root gets a new password, which is in the last line of the report.',
    facts.hadCorruptAlarm && 'The salvage removes a CORRUPT alarm. The keys may differ from those of other members.',
    facts.lacksChecksums && noChecksumsText,
  ];
  return sentences.filter((sentence) => typeof sentence === 'string');
}
