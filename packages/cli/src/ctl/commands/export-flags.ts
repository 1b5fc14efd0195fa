import type { Flag } from '../../command-line/flag.ts';

/** The flags for the output of `ctl export` and `backup export`. */
export const exportFlags: readonly Flag[] = [
  { name: 'output', short: 'o', kind: 'string', meaning: 'the file to write; without it, the keys are printed' },
  { name: 'format', kind: 'string', choices: ['json', 'yaml'], meaning: 'json (one object a line) or yaml' },
  { name: 'leases', kind: 'bool', meaning: 'also writes with which lease a key expires' },
  { name: 'allow-empty', kind: 'bool', meaning: 'replaces the file even if there are no keys' },
];
