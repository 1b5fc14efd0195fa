import { type Flag, flag } from '../../command-line/flag.ts';

/** The flags for the output of `ctl export` and `backup export`. */
export const exportFlags: readonly Flag[] = [
  flag('output', 'string', 'the file to write; without this flag, the command prints the keys', { short: 'o' }),
  flag('format', 'string', 'the format of the output: json (one object on each line) or yaml', {
    choices: ['json', 'yaml'],
  }),
  flag('leases', 'bool', 'writes the lease of each key; with false, an import makes these keys permanent', {
    default: 'true',
  }),
  flag('allow-empty', 'bool', 'replaces the file even if there are no keys'),
];
