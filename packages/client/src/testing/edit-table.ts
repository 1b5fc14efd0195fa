// Ordinary edits with the value that `update` stores.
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
