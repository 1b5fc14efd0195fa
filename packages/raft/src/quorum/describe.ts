import { hex } from '../hex.ts';
import { type JointVoters, jointIds, sortedIds } from './joint.ts';
import type { AckedIndex } from './majority.ts';

/** Returns for example `(1 2 3)`, with ascending hexadecimal ids. */
export function describeIds(ids: Iterable<bigint>): string {
  return `(${sortedIds(ids).map(hex).join(' ')})`;
}

/** Returns for example `(1 2 3)`, or `(1 2)&&(2 3)` for a joint configuration. */
export function describeJoint(voters: JointVoters): string {
  const incoming = describeIds(voters.incoming);
  return voters.outgoing.size === 0 ? incoming : `${incoming}&&${describeIds(voters.outgoing)}`;
}

/** Returns the index as text, or ∞ for the index of an empty configuration. */
export function describeIndex(index: number): string {
  return index === Number.POSITIVE_INFINITY ? '∞' : String(index);
}

/**
 * Draws a line for each voter. The length of a voter's bar is the number of voters that have a lower index. `?` means
 * that the index of the voter is unknown.
 */
export function describeProgressBars(voters: JointVoters, acked: AckedIndex): string {
  const ids = jointIds(voters);
  if (ids.length === 0) return '<empty majority quorum>';
  const rows = ids.map((id) => ({ id, index: acked(id), bar: 0 }));
  const byIndex = [...rows].sort((a, b) => (a.index ?? 0) - (b.index ?? 0));
  for (let i = 1; i < byIndex.length; i++) {
    const previous = byIndex[i - 1] as (typeof rows)[number];
    const row = byIndex[i] as (typeof rows)[number];
    row.bar = (previous.index ?? 0) < (row.index ?? 0) ? i : previous.bar;
  }
  const width = ids.length;
  let text = `${' '.repeat(width)}    idx\n`;
  for (const { id, index, bar } of rows) {
    const head = index === undefined ? `?${' '.repeat(width)}` : `${'x'.repeat(bar)}>${' '.repeat(width - bar)}`;
    text += `${head} ${describeIndex(index ?? 0).padStart(5)}    (id=${hex(id)})\n`;
  }
  return text;
}
