import { type FlagSubject, flagSubjects } from './flag-subjects.ts';
import { type Flag, featureGates } from './flag-table.ts';
import { unsupportedFlags } from './unsupported-flags.ts';

const width = 80;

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

  quorate version | quorate --version
    Show the version.

  quorate help [flags | SUBJECT | COMMAND]
    Show the commands, all flags, the flags of one subject, or the help of a command.

  quorate --config-file
    Path to a configuration file. While it is given, other flags and environment variables are ignored.

  quorate --check-config [flags]
    Check the settings of a member without a start.

  quorate ctl --help | quorate utl --help
    Use a running cluster, as etcdctl does; work on the files of a member, as etcdutl does.

  quorate dashboard --help
    Serve the web dashboard for a cluster.

  quorate gateway start | quorate grpc-proxy start
    Start a TCP gateway or a gRPC proxy in front of members.

  quorate recover --help
    Bring a stopped member back, after damage, a removal or a lost majority.

  quorate backup --help
    Save a cluster continuously, and restore it to any moment.

  quorate playground
    Serve a page that shows Raft at work, step by step.
`;

/** The commands and the flags that most people need. The text fits on a screen of 80 columns and 24 lines. */
export const overviewText = `Usage: quorate [flags]   starts a member
       quorate COMMAND   runs a command; each command has --help

Commands:
  ctl                   reads and writes keys, manages a cluster (etcdctl)
  utl                   works on snapshots and data directories (etcdutl)
  cert                  creates certificates and settings for a secure cluster
  recover               brings a member back after damage or a lost majority
  backup                saves a cluster continuously, restores any moment
  dashboard, playground serve a web page for a cluster, or about Raft
  gateway, grpc-proxy   forward clients to a cluster

Common flags ("quorate help flags" lists all flags by subject):
  --name NAME                         the name of this member (default)
  --data-dir PATH                     where it keeps its data (NAME.etcd)
  --listen-client-urls URLS           for clients (http://localhost:2379)
  --advertise-client-urls URLS        where clients reach this member
  --listen-peer-urls URLS             for other members (http://localhost:2380)
  --initial-advertise-peer-urls URLS  where other members reach this member
  --initial-cluster NAME=URL,...      all members of a new cluster
  --autopilot                         forms, grows and repairs the cluster
  --config-file PATH                  reads all settings from a YAML file
  --log-level LEVEL                   debug, info, warn or error
`;

const describeSubject = ({ title, flags }: FlagSubject): string => `${title}:\n\n${flags.map(describe).join('\n')}\n`;

function describeGates(): string {
  const gates = featureGates.map(
    (gate) =>
      `    ${gate.name}=true|false (${gate.stage.toUpperCase()} - default=${gate.default})\n${wrap(`${gate.meaning}.`, '      ')}`,
  );
  return `Feature gates:\n\n${gates.join('\n')}\n`;
}

/** Returns all flags with their defaults, grouped by subject. */
export function helpText(): string {
  const subjects = flagSubjects();
  const topics = subjects.map(({ topic }) => topic).join(', ');
  const introduction = [
    'Durations are like 500ms or 1m30s, several values are separated by commas, and a switch without a value is true.',
    `"quorate help SUBJECT" shows one of these subjects: ${topics}.`,
  ].map((text) => `${wrap(text, '')}\n`);
  return [...introduction, ...subjects.map(describeSubject), describeGates()].join('\n');
}

/** Returns the help for a subject or a flag, or undefined if neither has this name. */
export function topicText(name: string): string | undefined {
  const subjects = flagSubjects();
  const subject = subjects.find(({ topic }) => topic === name);
  if (subject !== undefined) return describeSubject(subject);
  const flag = subjects.flatMap(({ flags }) => flags).find((one) => one.name === name.replace(/^--?/, ''));
  if (flag === undefined) return undefined;
  return `${describe(flag)}\n${flag.name === 'feature-gates' ? `\n${describeGates()}` : ''}`;
}
