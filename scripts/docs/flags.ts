// Generates the references of the command line from the tables that the parsers and `--help` use.
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connectionFlags } from '../../packages/cli/src/backup/connection-flags.ts';
import type { Command, CommandTree } from '../../packages/cli/src/command-line/command.ts';
import type { Flag as CommandFlag } from '../../packages/cli/src/command-line/flag.ts';
import { defaultOf } from '../../packages/cli/src/command-line/flag.ts';
import { variableOf } from '../../packages/cli/src/ctl/environment.ts';
import { globalFlags } from '../../packages/cli/src/ctl/global-flags.ts';
import { environmentName, hasVariable } from '../../packages/server/src/config/environment.ts';
import { flagSubjects } from '../../packages/server/src/config/flag-subjects.ts';
import type { Flag as MemberFlag } from '../../packages/server/src/config/flag-table.ts';
import { featureGates, fileOnlySettings } from '../../packages/server/src/config/flag-table.ts';
import { describeFlag } from '../../packages/server/src/config/help.ts';
import { root } from '../checkout.ts';
import { anchorOf, code, codeList, compare, page, plain, sentence, table, wrap } from './markdown.ts';

type Flag = CommandFlag & { refused?: string };

export function memberFlagsPage() {
  const rowOf = (flag: MemberFlag) => {
    const key =
      flag.fileKey === '' ? 'not in the file' : flag.fileKey === flag.name ? '' : `file: ${code(flag.fileKey)}`;
    const variable = hasVariable(flag) ? code(environmentName(flag)) : '';
    const names = [code(`--${flag.name}`), variable, key].filter(Boolean).join('<br>');
    return [names, flag.kind, code(flag.default), plain(describeFlag(flag))];
  };
  return page('Flags of a member', [
    wrap(`\`quorate [flags]\` starts a member. Each flag has an environment variable. Setting both a flag and its
      variable is an error. With \`--config-file\` the member ignores other flags and the variables. A key in that file
      has the name of its flag, unless the table says otherwise. A dot in the table stands for a nested key. The note
      "not in the file" means that the configuration file has no key for the flag.`),
    wrap(`A duration is written like \`500ms\` or \`1m30s\`. Commas separate the items of a list. A \`bool\` flag
      without a value is true. [Running Quorate](../operations.md) has examples, and
      [Upgrades](../upgrades.md#settings-of-etcd-34-to-36) has the flags of older versions of etcd.`),
    ...flagSubjects().flatMap(({ title, flags }) => [
      `## ${title}`,
      table(['flag and variable', 'type', 'default', 'meaning'], flags.map(rowOf)),
    ]),
    '## Settings that only the configuration file has',
    table(
      ['key', 'type', 'default', 'meaning'],
      fileOnlySettings.map((flag) => [code(flag.fileKey), flag.kind, code(flag.default), plain(describeFlag(flag))]),
    ),
    '## Feature gates',
    'Set feature gates with `--feature-gates=NAME=true,NAME=false`.',
    table(
      ['gate', 'stage', 'default', 'meaning'],
      featureGates.map((gate) => [code(gate.name), gate.stage, code(`${gate.default}`), plain(`${gate.meaning}.`)]),
    ),
  ]);
}

/**
 * Returns the subcommands of `quorate`. Each is a folder of the package `cli` with a `main.ts`, and exports its `tree`
 * there or from the file with its flags.
 */
export async function subcommands(): Promise<CommandTree[]> {
  const cli = join(root, 'packages', 'cli');
  const folders = readdirSync(join(cli, 'src')).filter((name) => existsSync(join(cli, 'src', name, 'main.ts')));
  return Promise.all(
    folders.sort(compare).map(async (folder) => {
      for (const file of readdirSync(join(cli, 'src', folder)).filter((name) => /^(main|.*-flags)\.ts$/.test(name))) {
        const { tree } = await import(pathToFileURL(join(cli, 'src', folder, file)).href);
        if (tree !== undefined) return tree;
      }
      throw new Error(`packages/cli/src/${folder}/main.ts must export its CommandTree as "tree"`);
    }),
  );
}

function flagTable(listed: readonly Flag[]) {
  const rows = listed.map((flag) => {
    const variable = globalFlags.includes(flag) && listed.every((one) => globalFlags.includes(one));
    const names = codeList([...(flag.short === undefined ? [] : [`-${flag.short}`]), `--${flag.name}`]);
    const meaning = flag.refused === undefined ? flag.meaning : `Not supported: ${flag.refused}`;
    return [
      variable ? `${names}<br>${code(variableOf(flag))}` : names,
      flag.kind,
      flag.isRequired ? 'required' : code(defaultOf(flag)),
      plain(sentence(meaning)),
    ];
  });
  return rows.length === 0 ? '' : table(['flag', 'type', 'default', 'meaning'], rows);
}

/** Returns a command and all commands below it. */
function flatten(command: Command, path: string): { command: Command; path: string }[] {
  const below = (command.commands ?? []).filter(({ name }) => name !== 'help');
  return [{ command, path }, ...below.flatMap((one) => flatten(one, `${path} ${one.name}`))];
}

function flagBlocks({ flags = [], sharedFlags = [], commands = [] }: Command) {
  // The gateway and the proxy have the same list twice.
  const shared = commands.some((one) => one.flags === sharedFlags) ? [] : sharedFlags;
  const connects = connectionFlags.every((flag) => flags.includes(flag));
  return [
    flagTable(connects ? flags.filter((flag) => !connectionFlags.includes(flag)) : flags),
    ...(connects ? ['These flags and variables configure the connection:', flagTable(connectionFlags)] : []),
    ...(shared.length > 0 ? ['All subcommands of this command have these flags:', flagTable(shared)] : []),
  ];
}

const usageOf = ({ usage }: Command, path: string) => code(usage === undefined ? path : `${path} ${usage}`);

/** Returns the description of a subcommand in one sentence. */
export function summaryOf({ root: top }: CommandTree) {
  const [only, second] = top.commands ?? [];
  return plain(sentence(only !== undefined && second === undefined ? only.summary : top.summary));
}

/** Lists all commands in one table. Only a command with flags has a section. */
export function subcommandPage(tree: CommandTree) {
  const below = flatten(tree.root, tree.program).slice(1);
  const hasFlags = (command: Command) => flagBlocks(command).some(Boolean);
  const rows = below
    .filter(({ command }) => command.run !== undefined)
    .map(({ command, path }) => {
      const usage = usageOf(command, path.slice(tree.program.length + 1));
      return [hasFlags(command) ? `[${usage}](#${anchorOf(path)})` : usage, plain(sentence(command.summary))];
    });
  return page(code(tree.program), [
    wrap(summaryOf(tree)),
    rows.length > 1 ? table(['command', 'meaning'], rows) : '',
    ...flagBlocks(tree.root),
    ...below
      .filter(({ command }) => hasFlags(command))
      .flatMap(({ command, path }) => [`## ${code(path)}`, ...flagBlocks(command)]),
  ]);
}
