import { type Flag, featureGates, flags } from './flag-table.ts';
import { unsupportedFlags } from './unsupported-flags.ts';

const width = 100;

function wrap(text: string, indent: string): string {
  const lines: string[] = [];
  let line = indent;
  for (const word of text.split(' ')) {
    if (line.length + word.length + 1 > width && line.trim() !== '') {
      lines.push(line);
      line = indent;
    }
    line += line === indent ? word : ` ${word}`;
  }
  return [...lines, line].join('\n');
}

/** Returns the meaning of a flag with its values and its status. */
export function describeFlag(flag: Flag): string {
  const unsupported = unsupportedFlags.get(flag.name);
  const notes = [
    unsupported === undefined ? '' : `Not supported: ${unsupported}.`,
    flag.values === undefined ? '' : `Values: ${flag.values.join(', ')}.`,
    flag.status === 'deprecated' ? 'Deprecated.' : '',
    flag.status === 'unsafe' ? 'Unsafe.' : '',
    flag.isQuorateOnly ? 'Only Quorate has this flag.' : '',
  ].filter((note) => note !== '');
  return [`${flag.meaning}.`, ...notes].join(' ');
}

function describe(flag: Flag): string {
  const value = flag.kind === 'bool' ? `'${flag.default || 'false'}'` : `'${flag.default}'`;
  return `  --${flag.name} ${value}\n${wrap(describeFlag(flag), '    ')}`;
}

/** Describes the command line briefly. */
export const usageText = `Usage:

  quorate [flags]
    Start a member.

  quorate --version
    Show the version.

  quorate -h | --help
    Show all flags.

  quorate --config-file
    Path to a configuration file. While it is given, other flags and environment variables are ignored.

  quorate ctl --help | quorate utl --help
    Use a running cluster, as etcdctl does; work on the files of a member, as etcdutl does.

  quorate dashboard --help
    Serve the web dashboard for a cluster.

  quorate gateway start | quorate grpc-proxy start
    Start a TCP gateway or a gRPC proxy in front of members.

  quorate backup --help
    Save a cluster continuously, and restore it to any moment.

  quorate playground
    Serve a page that shows Raft at work, step by step.
`;

/** Returns all flags with their defaults, from the flag table. */
export function helpText(): string {
  const shown = flags.filter((flag) => flag.status !== 'hidden' && flag.status !== 'removed');
  const gates = featureGates.map(
    (gate) =>
      `    ${gate.name}=true|false (${gate.stage.toUpperCase()} - default=${gate.default})\n${wrap(`${gate.meaning}.`, '      ')}`,
  );
  const syntax =
    'Durations are like 500ms or 1m30s, several values are separated by commas, and a switch without a value is true.';
  return `${wrap(syntax, '')}\n\nFlags:\n\n${shown.map(describe).join('\n')}\n\nFeature gates:\n\n${gates.join('\n')}\n`;
}
