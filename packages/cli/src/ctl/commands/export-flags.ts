import type { Flag } from '../../command-line/flag.ts';

/** The flags for the output of `ctl export` and `backup export`. */
export const exportFlags: readonly Flag[] = [
  {
    name: 'output',
    short: 'o',
    kind: 'string',
    meaning: 'the file to write; without this flag, the command prints the keys',
  },
  {
    name: 'format',
    kind: 'string',
    choices: ['json', 'yaml'],
    meaning: 'the format of the output: json (one object on each line) or yaml',
  },
  { name: 'leases', kind: 'bool', meaning: 'also writes the lease of each key' },
  { name: 'allow-empty', kind: 'bool', meaning: 'replaces the file even if there are no keys' },
];
