// Ordinary edits with the result that their authors expect. scripts/count-edits.mjs counts the results of any build.
import { isDeepStrictEqual } from 'node:util';
import { computedEdits } from './edits/computed.ts';
import { conversionEdits } from './edits/conversions.ts';
import { defaultEdits } from './edits/defaults.ts';
import type { Edit } from './edits/edit.ts';
import { listEdits } from './edits/lists.ts';
import { objectEdits } from './edits/objects.ts';
import { recordEdits } from './edits/records.ts';

export const edits: readonly Edit[] = [
  ...objectEdits,
  ...listEdits,
  ...recordEdits,
  ...conversionEdits,
  ...computedEdits,
  ...defaultEdits,
];

export type Outcome = 'right' | 'refused' | 'wrong';

/** @param stored is undefined after a refusal */
export function outcomeOf({ expected, shorter }: Edit, stored: unknown): Outcome {
  if (stored === undefined) return expected === undefined ? 'right' : 'refused';
  return [expected, shorter].some((one) => isDeepStrictEqual(stored, one)) ? 'right' : 'wrong';
}
