// Bugs of the write limits.
import { edit } from './edit.mjs';

/** @type {import('./edit.mjs').Mutation[]} */
export const limits = [
  {
    name: 'limits: rejected write is proposed',
    why: 'A client learns that its write was rejected, but the write takes effect.',
    detectedAt: 1,
    edits: [
      edit('limits/write-limits.js', 'refusal);\n        return undefined;', 'refusal);\n        return outcome;'),
    ],
  },
  {
    name: 'limits: writes in flight do not count',
    why: 'Concurrent puts together exceed a limit.',
    detectedAt: 2,
    edits: [
      edit('limits/write-limit.js', ' + this.reserved.keys', ''),
      edit('limits/write-limit.js', ' - this.reserved.bytes', ''),
    ],
  },
  {
    name: 'limits: warning rejects',
    why: 'A limit that should only warn rejects writes.',
    detectedAt: 1,
    edits: [edit('limits/write-limits.js', "mode === 'enforce'", 'true')],
  },
].map((mutation) => ({ ...mutation, seeds: 40, hasLimits: true }));
