import { quorumOf } from '@quorate/state-machine';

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
  const hasMajority = (finding: Finding) =>
    findings.filter((each) => each === finding).length >= quorumOf(findings.length);
  if (hasMajority('same')) return 'agrees';
  const others = findings.filter((finding) => finding !== 'same' && finding !== 'unknown');
  if (others.some(hasMajority)) return 'outvoted';
  return others.length > 0 ? 'disputed' : 'unknown';
}
