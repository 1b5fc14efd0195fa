// Bugs of the write limits.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const limits: Mutation[] = [
  {
    name: 'limits: rejected write is proposed',
    why: 'A client learns that its write was rejected, but the write takes effect.',
    detectedAt: 1,
    edits: [edit('limits/write-limits.ts', 'refusal);\n    return undefined;', 'refusal);\nreturn outcome;')],
  },
  {
    name: 'limits: writes in flight do not count',
    why: 'Concurrent puts together exceed a limit.',
    detectedAt: 2,
    edits: [
      edit('limits/write-limit.ts', ' + this.reserved.keys', ''),
      edit('limits/write-limit.ts', ' - this.reserved.bytes', ''),
    ],
  },
  {
    name: 'limits: warning rejects',
    why: 'A limit that should only warn rejects writes.',
    detectedAt: 1,
    edits: [edit('limits/write-limits.ts', "mode === 'enforce'", 'true')],
  },
].map((mutation) => ({ ...mutation, seeds: 40, hasLimits: true }));
