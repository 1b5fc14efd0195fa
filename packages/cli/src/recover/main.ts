import { momentFlags } from '../backup/moment-flags.ts';
import { type CommandTree, lazyModule, type Program } from '../command-line/command.ts';
import { flag } from '../command-line/flag.ts';
import { isValueOptional, longFlag } from '../command-line/read-flags.ts';
import { runCommand } from '../command-line/run-command.ts';
import { clientFlags } from './client-flags.ts';

const flags = [
  flag('yes', 'bool', 'carries out the plan without a question, also without the question for a backup', {
    short: 'y',
  }),
  flag('dry-run', 'bool', 'prints the plan, and changes nothing'),
  flag(
    'summary-file',
    'string',
    "writes JSON to this file: what the member's files had, and whether the plan has begun",
  ),
  flag(
    'keep',
    'string',
    'the data to continue with: the peer URL of a running member, a data directory, a saved snapshot, or the directory or s3://bucket/prefix of a continuous backup',
  ),
  flag(
    'backup',
    'string',
    'the directory or s3://bucket/prefix of a continuous backup; the plan keeps the newer writes of the member and the backup',
  ),
  flag(
    'without-backup',
    'bool',
    'continues without the writes that only a continuous backup has, and asks for no backup',
  ),
  ...momentFlags,
  flag('identity-file', 'string', 'the file with the secret keys of an encrypted backup'),
  flag(
    'compare',
    'strings',
    'other data directories to show beside that of the member; here and in --keep, DATA-DIR+WAL-DIR names a separate log',
  ),
  flag('replace', 'bool', 'lets the member rejoin its cluster although its files seem usable'),
  flag(
    'stop-former-members',
    'bool',
    'confirms that the new cluster replaces the cluster that the data lists, also if this member has a new address or its flags name no other member; the former members then stop',
  ),
  flag('mark-compacted', 'bool', 'compacts the history of a new cluster, so that all old watches end'),
  flag('salvage', 'bool', 'salvages the files although they seem usable; the next two flags imply it'),
  flag(
    'combine',
    'strings',
    'directories of other members, or saved snapshots, that may have what is damaged here. DATA-DIR+WAL-DIR names a separate log',
  ),
  flag('output-dir', 'string', 'writes the salvaged data to this new data directory, and changes no other'),
  flag('unit', 'string', "takes the member's settings from this systemd unit, a name or a file"),
  flag('environment-file', 'string', "takes the member's variables from this file, such as /etc/default/quorate"),
  flag('endpoints', 'strings', 'the client addresses of the other members, if their advertised URLs do not work here'),
  ...clientFlags,
];

export const tree: CommandTree = {
  program: 'quorate recover',
  help: { hidesRootFlags: false },
  root: {
    name: 'recover',
    usage: "[flags] [the member's flags]",
    summary: 'Brings a stopped member back, after damage, a removal, a lost majority or a start on the wrong data',
    description: `Brings a stopped member back, after damage, a removal, a lost majority or a start on the wrong data.

Give it the flags, the variables or the configuration file of the member. Without any, it reads the systemd unit
quorate.service or etcd.service. It shows what the directory and the other members have, proposes one plan, and asks.
It deletes nothing. With --keep=LOCATION, --time or --revision, it restores a moment of a continuous backup.
Afterwards, start the member with its usual settings.`,
    examples: `  quorate recover
  quorate recover --config-file=quorate.yaml --dry-run
  quorate recover --config-file=quorate.yaml --keep=backup.db
  quorate recover --backup=s3://backups/etcd
  quorate recover --keep=/var/backups/etcd --time="10m ago"
  quorate recover --unit=etcd --output-dir=/var/lib/etcd-salvaged`,
    flags,
    run: lazyModule(() => import('./recover.ts'))('recover'),
  },
};

/** Runs `quorate recover`. Every word that is not one of its flags belongs to the member. @returns the exit code */
export function runRecover(args: readonly string[], program: Program): Promise<number> {
  const [own, member]: [string[], string[]] = [[], []];
  for (let i = 0; i < args.length; i++) {
    const word = args[i] as string;
    const [, name = '', value] = /^--([^=]+)(=.*)?$/s.exec(word) ?? [];
    const known = longFlag(flags, name);
    const hasNext = known !== undefined && value === undefined && !isValueOptional(known);
    if (known !== undefined || word === '-y' || word === '-h') own.push(...args.slice(i, hasNext ? ++i + 1 : i + 1));
    else member.push(word);
  }
  return runCommand(tree, [...own, '--', ...member], program);
}
