import { majorityValue } from '@quorate/base';

/** How the keys of another voter relate to those of this member. Voters with equal texts agree with each other. */
export type Finding = 'same' | 'unknown' | 'fewer revisions' | 'more revisions' | `hash ${number}`;

export type Verdict =
  /** A majority has the data of this member. */
  | 'agrees'
  /** A majority has other data, and agrees on it. */
  | 'outvoted'
  /** Some voter has other data, but no majority decides. */
  | 'disputed'
  | 'unknown';

/** @param findings one for each voter, with `same` for this member if it is one */
export function judgeHashes(findings: readonly Finding[]): Verdict {
  const known = findings.filter((finding) => finding !== 'unknown');
  const majority = majorityValue(known, findings.length);
  if (majority === 'same') return 'agrees';
  if (majority !== undefined) return 'outvoted';
  return known.some((finding) => finding !== 'same') ? 'disputed' : 'unknown';
}
