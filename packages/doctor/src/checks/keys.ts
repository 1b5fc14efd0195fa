import { goQuote, listed } from '@quorate/text-formats';
import { counted, firstOf, type Result, type Step, step } from '../finding.ts';
import { type DifferingKey, isFailure, type KeyComparison } from '../observations.ts';
import { type Context, skippedFor } from './context.ts';

/** A longer key is shortened in a finding. */
const shownKeyBytesMax = 200;

export function comparisonOf({ observations: { keyComparison } }: Context): KeyComparison | undefined {
  return keyComparison === undefined || isFailure(keyComparison) ? undefined : keyComparison;
}

/** Says how the members differ. The text continues a sentence. */
export function keyEvidence({ view }: Context, comparison: KeyComparison): string {
  const { revision, lowerRevisions, differingKeys, keys, cutShort } = comparison;
  const count = `${differingKeys} of ${cutShort === undefined ? '' : 'the first '}${counted(keys, 'key')}`;
  const differing = `${count} ${differingKeys === 1 ? 'differs' : 'differ'}`;
  const [lower] = lowerRevisions.values();
  if (lower === undefined) return `${differing} at revision ${revision}`;
  const revisions = `the same entries lead to revision ${lower} at ${view.namesOf([...lowerRevisions.keys()])} and to ${revision} elsewhere`;
  return differingKeys === 0 ? revisions : `${revisions}, and ${differing}`;
}

/** Returns the step that names the first keys that differ, if the doctor knows any. */
export function differingKeysStep(context: Context): Step[] {
  const comparison = comparisonOf(context);
  if (comparison === undefined || comparison.differingKeys === 0) return [];
  const lineOf = ({ key, missingAt, fields }: DifferingKey): string => {
    const facts = [
      ...(missingAt.length > 0 ? [`missing at ${context.view.namesOf(missingAt)}`] : []),
      ...(fields.length > 0 ? [`different ${listed(fields)}`] : []),
    ];
    const shown = `${goQuote(key.subarray(0, shownKeyBytesMax))}${key.length > shownKeyBytesMax ? '…' : ''}`;
    return `${shown}: ${facts.join('; ')}`;
  };
  const details = firstOf(comparison.firstDiffering.map(lineOf), comparison.differingKeys);
  return [{ ...step('Find out which clients use the keys that differ:'), details }];
}

/** Tells whether the doctor has read all keys of all members of the cluster. */
export function hasComparedAllKeys(context: Context): boolean {
  const comparison = comparisonOf(context);
  if (comparison === undefined || comparison.cutShort !== undefined) return false;
  const compared = comparison.groups.flat();
  return comparison.failures.size === 0 && context.view.members.every(({ id }) => compared.includes(id));
}

/** Confirms that the keys are equal, and says what was not compared. */
export function keyResults(context: Context, hasDifference: boolean): Result[] {
  const { view, observations } = context;
  const { keyComparison: comparison } = observations;
  if (comparison === undefined) return [];
  if (isFailure(comparison)) return [{ check: 'keys', reason: comparison.problem }];
  const { groups, failures, keys, revision, cutShort } = comparison;
  const absent = view.members.filter(({ presence }) => presence !== 'responds').map(({ id }) => id);
  const skipped: Result[] = skippedFor(context, 'keys', [...failures]);
  if (absent.length > 0) skipped.push({ check: 'keys', reason: `${view.namesOf(absent)}: no response` });
  if (cutShort !== undefined) {
    // The failures tell already why the comparison has not begun.
    if (keys === 0 && failures.size > 0) return skipped;
    const reason = `the comparison has ended after ${counted(keys, 'key')}, because ${cutShort.problem}`;
    return [...skipped, { check: 'keys', reason }];
  }
  if (hasDifference) return skipped;
  const members = groups.flat();
  const who = hasComparedAllKeys(context) ? `All ${members.length} members` : view.namesOf(members);
  const summary = `${who} have the same keys: compared ${counted(keys, 'key')} at revision ${revision}, with values, revisions and leases.`;
  return [{ subject: 'keys', summary, members }, ...skipped];
}
