import type { ClientVersion } from '@quorate/harness';
import { errorText } from '../support/text.ts';

// The format of the step files (conformance/steps/*.txt). Each line is one step or one setting:
//
//   # comment
//   %clients 3.7                 the client versions that run this file (default: 3.4 3.7)
//   %server --max-txn-ops=4      additional flags of both servers
//   == title                     begins a group of steps; reports contain its title
//   %fresh [flags]               starts new servers with empty data directories for the following steps
//   %cluster 3 [flags]           the same with three members each: before the first title for the whole file,
//                                otherwise for the following steps
//   $ etcdctl get foo            runs a command to its end; on the reference it must exit with 0
//   ! etcdctl get ""             the same, but the command must fail on the reference
//   & w etcdctl watch foo        starts a command in the background under the name w
//   > w progress                 writes a line to the standard input of w
//   wait w 9                     waits until w has printed 9 lines in total
//   finish w                     waits until w exits by itself, and compares its whole output
//   end w [INT]                  sends w a signal (default TERM), and compares its whole output
//   stop 2, kill 2, start 2      stops a member with TERM or KILL; starts it again and waits until it serves
//   join 4                       starts a member that `member add` has added to the cluster
//   lead 2                       makes a member the leader
//   until 2 healthy              waits until a member serves linearizable reads; also `leaderless` or `ended`
//
// A line that begins with two spaces belongs to the step above it:
//
//     | text                     adds a line to the standard input
//     capture NAME regex         stores group 1 of the output as ${NAME}, and masks it in all following output
//     mask regex => text         adds a mask for the output of this step
//     only 3.7                   runs the step only with this client version
//     retry TEXT                 repeats the command while it fails with this text, for at most 30 seconds
//     sort                       compares the output in any order of its lines and of the elements of JSON arrays
//
// Spaces separate words. '…' is literal, and "…" supports \n \t \x41 \" \\. ${NAME} is replaced, and so are
// ${repeat:x:100}, ${dir} (a scratch directory for each server), ${endpoint}, ${member} and ${cluster} (hexadecimal
// IDs). In a cluster ${endpoint} belongs to the first member, and ${endpoints} lists those of all members.
// ${endpoint1}, ${member1}, ${name1}, ${peer1} (a URL) and ${peerPort1} belong to member 1; numbers above the size of
// the cluster belong to members that may join later. The IDs of the first members ascend. `-w {json,fields}` makes one
// step for each format.

interface Capture {
  readonly name: string;
  readonly pattern: RegExp;
}

export interface Mask {
  readonly pattern: RegExp;
  readonly replacement: string;
}

interface StepCommon {
  readonly line: number;
  readonly group: string;
  readonly text: string;
  readonly only: ClientVersion | undefined;
  readonly masks: readonly Mask[];
}

export interface RunStep extends StepCommon {
  readonly kind: 'run';
  readonly words: readonly string[];
  readonly mustFail: boolean;
  /** The text of a temporary error. Without it, the command runs once. */
  readonly retry: string | undefined;
  readonly sort: boolean;
  readonly stdin: string;
  readonly captures: readonly Capture[];
}

export interface StartStep extends StepCommon {
  readonly kind: 'start';
  readonly name: string;
  readonly words: readonly string[];
}

export interface InputStep extends StepCommon {
  readonly kind: 'input';
  readonly name: string;
  readonly input: string;
}

export interface WaitStep extends StepCommon {
  readonly kind: 'wait';
  readonly name: string;
  readonly lines: number;
}

export interface EndStep extends StepCommon {
  readonly kind: 'end';
  readonly name: string;
  /** The signal; undefined when the process must exit by itself. */
  readonly signal: NodeJS.Signals | undefined;
}

/** The servers of a file, or of the steps after `%fresh` or `%cluster`. */
export interface Setup {
  readonly members: number;
  readonly serverArgs: readonly string[];
}

interface FreshStep extends StepCommon {
  readonly kind: 'fresh';
  readonly setup: Setup;
}

const memberActions = ['stop', 'kill', 'start', 'join', 'lead', 'healthy', 'leaderless', 'ended'] as const;
export type MemberAction = (typeof memberActions)[number];

export interface MemberStep extends StepCommon {
  readonly kind: 'member';
  readonly action: MemberAction;
  /** The member number, which begins with 1. */
  readonly member: number;
}

export type Step = RunStep | StartStep | InputStep | WaitStep | EndStep | FreshStep | MemberStep;

export interface StepFile {
  readonly name: string;
  readonly clients: readonly ClientVersion[];
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

/** The indented lines below a step. */
interface Details {
  stdin: string;
  captures: Capture[];
  masks: Mask[];
  only: ClientVersion | undefined;
  retry: string | undefined;
  sort: boolean;
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', '0': '\0' };

/** Splits a command line into words. Substitutions (`${…}`) stay unchanged. */
export function splitWords(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let position = 0;
  while (position < line.length) {
    const char = line.charAt(position);
    if (char === "'") {
      const end = line.indexOf("'", position + 1);
      if (end < 0) throw new Error('unclosed single quote');
      word = (word ?? '') + line.slice(position + 1, end);
      position = end + 1;
    } else if (char === '"') {
      const [text, next] = readQuoted(line, position + 1);
      word = (word ?? '') + text;
      position = next;
    } else if (char === ' ') {
      if (word !== undefined) words.push(word);
      word = undefined;
      position++;
    } else {
      word = (word ?? '') + char;
      position++;
    }
  }
  if (word !== undefined) words.push(word);
  return words;
}

function readQuoted(line: string, from: number): [text: string, next: number] {
  let text = '';
  for (let position = from; position < line.length; position++) {
    const char = line.charAt(position);
    if (char === '"') return [text, position + 1];
    if (char !== '\\') {
      text += char;
      continue;
    }
    position++;
    const escaped = line.charAt(position);
    if (escaped === 'x') {
      text += String.fromCharCode(Number.parseInt(line.slice(position + 1, position + 3), 16));
      position += 2;
    } else {
      text += ESCAPES[escaped] ?? escaped;
    }
  }
  throw new Error('unclosed double quote');
}

function clientVersion(text: string): ClientVersion {
  if (text !== '3.4' && text !== '3.7') throw new Error(`unknown client version ${text}`);
  return text;
}

function memberNumber(text: string): number {
  const number = Number(text);
  if (!Number.isSafeInteger(number) || number < 1) throw new Error(`"${text}" is not a member number`);
  return number;
}

function readDetail(details: Details, text: string): void {
  if (text === '|' || text.startsWith('| ')) {
    details.stdin += `${text.slice(2)}\n`;
    return;
  }
  const [verb = '', ...rest] = text.split(' ');
  const argument = rest.join(' ');
  switch (verb) {
    case 'capture': {
      const [name = '', ...pattern] = rest;
      details.captures.push({ name, pattern: new RegExp(pattern.join(' '), 'm') });
      return;
    }
    case 'mask': {
      const [pattern = '', replacement] = argument.split(' => ');
      if (replacement === undefined) throw new Error('mask needs "regex => text"');
      details.masks.push({ pattern: new RegExp(pattern, 'gm'), replacement });
      return;
    }
    case 'only':
      details.only = clientVersion(argument);
      return;
    case 'retry':
      if (argument === '') throw new Error('retry needs the text of the temporary error');
      details.retry = argument;
      return;
    case 'sort':
      details.sort = true;
      return;
    default:
      throw new Error(`unknown detail "${verb}"`);
  }
}

/** Returns one command line for each format of `-w {json,fields}`. */
function expandFormats(line: string): string[] {
  const found = /-w \{([a-z,]+)\}/.exec(line);
  if (found === null) return [line];
  return (found[1] ?? '').split(',').map((format) => line.replace(found[0], `-w ${format}`));
}

class Parser {
  private readonly steps: Step[] = [];
  private clients: ClientVersion[] = ['3.4', '3.7'];
  private setup: Setup = { members: 1, serverArgs: [] };
  private group = '';

  parse(name: string, source: string): StepFile {
    const lines = source.split('\n');
    for (let index = 0; index < lines.length; index++) {
      const line = lines[index] ?? '';
      if (line.trim() === '' || line.startsWith('#') || line.startsWith('  ')) continue;
      const details: Details = { stdin: '', captures: [], masks: [], only: undefined, retry: undefined, sort: false };
      const headLine = index + 1;
      try {
        // The details are read first, because a step needs them when it is created.
        while ((lines[index + 1] ?? '').startsWith('  ')) readDetail(details, (lines[++index] ?? '').slice(2));
        this.readLine(line, headLine, details);
      } catch (error) {
        throw new Error(`${name}:${headLine}: ${errorText(error)}`);
      }
    }
    return { name, clients: this.clients, setup: this.setup, steps: this.steps };
  }

  private readLine(line: string, number: number, details: Details): void {
    const { only, masks, ...runDetails } = details;
    const common = { line: number, group: this.group, only, masks, text: line };
    const words = splitWords(line.startsWith('==') ? '' : line);
    const [verb = '', first = '', ...rest] = words;
    if (line.startsWith('== ')) {
      this.group = line.slice(3).trim();
    } else if (verb === '%clients') {
      this.clients = words.slice(1).map(clientVersion);
    } else if (verb === '%server') {
      this.setup = { ...this.setup, serverArgs: words.slice(1) };
    } else if (verb === '%fresh') {
      this.steps.push({ ...common, kind: 'fresh', setup: { members: 1, serverArgs: words.slice(1) } });
    } else if (verb === '%cluster') {
      const setup = { members: memberNumber(first), serverArgs: rest };
      if (this.group === '') this.setup = setup;
      else this.steps.push({ ...common, kind: 'fresh', setup });
    } else if (verb === '$' || verb === '!') {
      for (const text of expandFormats(line)) {
        const run = { text, words: splitWords(text).slice(1), mustFail: verb === '!' };
        this.steps.push({ ...common, ...runDetails, ...run, kind: 'run' });
      }
    } else if (verb === '&') {
      this.steps.push({ ...common, kind: 'start', name: first, words: rest });
    } else if (verb === '>') {
      const input = line.slice(line.indexOf(first) + first.length).replace(/^ /, '');
      this.steps.push({ ...common, kind: 'input', name: first, input });
    } else if (verb === 'wait') {
      const lines = Number(rest[0]);
      if (!(lines > 0)) throw new Error('wait needs a name and a number of lines');
      this.steps.push({ ...common, kind: 'wait', name: first, lines });
    } else if (verb === 'finish') {
      this.steps.push({ ...common, kind: 'end', name: first, signal: undefined });
    } else if (verb === 'end') {
      this.steps.push({ ...common, kind: 'end', name: first, signal: rest[0] === 'INT' ? 'SIGINT' : 'SIGTERM' });
    } else {
      // In `until 2 healthy` the action is the last word.
      const action = memberActions.find((known) => known === (verb === 'until' ? rest[0] : verb));
      if (action === undefined) throw new Error(`invalid step "${line}"`);
      this.steps.push({ ...common, kind: 'member', action, member: memberNumber(first) });
    }
  }
}

export function parseSteps(name: string, source: string): StepFile {
  return new Parser().parse(name, source);
}
