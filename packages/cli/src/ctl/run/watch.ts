import { constants } from 'node:os';
import { etcdserverpb, mvccpb, services } from '@quorate/api';
import { unrefClock } from '@quorate/base/node';
import {
  bytes,
  ClusterReplacedError,
  CompactedError,
  type KeyEvent,
  type KeySelector,
  type Watch,
} from '@quorate/client';
import { badArguments, badUsage } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation, type Program, SilentExit } from '../../command-line/command.ts';
import type { FlagValues } from '../../command-line/flag.ts';
import { goQuote } from '../../command-line/go-text.ts';
import { FlagError, readFlags } from '../../command-line/read-flags.ts';
import { bytesOf } from '../../command-line/words.ts';
import { describeFailure } from '../call-failure.ts';
import { watchFlags } from '../key-flags.ts';
import { watchRendering } from '../output/key-values.ts';
import { type Session, withSession } from '../session.ts';
import { ChildCommand } from './child-command.ts';
import { InputLines, splitWords } from './input-lines.ts';

const { WatchResponse } = etcdserverpb;
const { Status } = services.Maintenance.methods;

/** A watch, and the command to run for each of its events. */
interface WatchTask {
  readonly keys: readonly string[];
  readonly command: readonly string[];
  readonly flags: FlagValues;
}

/** The arguments of `watch`, on the command line or in a line of the interactive mode. */
type WatchArguments = Pick<Invocation, 'args' | 'argsBeforeDashes' | 'flags'>;

/** The variables ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END replace the arguments for the keys. */
function readTask({ args, argsBeforeDashes, flags }: WatchArguments, environment: readonly string[]): WatchTask {
  const keys = args.slice(0, argsBeforeDashes);
  const command = args.slice(keys.length);
  if (argsBeforeDashes !== undefined && command.length === 0) {
    throw badUsage('bad number of arguments (found separator --, but no commands)');
  }
  if (environment.length === 0) {
    if (keys.length === 0) throw badUsage('bad number of arguments');
    return { keys, command, flags };
  }
  if (keys.length > 0) throw badUsage('bad number of arguments (found conflicting environment key)');
  return { keys: environment, command, flags };
}

function environmentKeys({ env }: Program): string[] {
  const [key = '', end = ''] = [env.ETCDCTL_WATCH_KEY, env.ETCDCTL_WATCH_RANGE_END];
  if (key === '' && end !== '') {
    throw badArguments(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${JSON.stringify(end)}`);
  }
  return [key, end].filter((text) => text !== '');
}

export async function watch(invocation: Invocation): Promise<void> {
  const { program, flags } = invocation;
  const environment = environmentKeys(program);
  if (flags.isOn('interactive')) {
    await withSession(invocation, (session) => readWatches(session, environment));
    return;
  }
  const task = readTask(invocation, environment);
  const selector = selectorOf(task);
  await withSession(invocation, async (session) => {
    await new Printer(session, task, selector).run();
    throw new ExitError(exitCodes.interrupted, 'watch is canceled by the server');
  });
}

function selectorOf({ keys: [first = '', end, ...others], flags }: WatchTask): KeySelector {
  const isPrefix = flags.isOn('prefix');
  if (end !== undefined && others.length === 0) {
    if (isPrefix) throw badArguments('`range_end` and `--prefix` are mutually exclusive');
    if (end !== '') return { from: bytesOf(first), to: bytesOf(end) };
  }
  return isPrefix || first === '' ? { prefix: bytesOf(first) } : bytesOf(first);
}

/** Prints the events of one watch, and runs its command for each of them. */
class Printer {
  private readonly session: Session;
  private readonly task: WatchTask;
  private readonly events: Watch<KeyEvent<Uint8Array>>;
  private awaitedNotices = 0;

  constructor(session: Session, task: WatchTask, selector: KeySelector) {
    this.session = session;
    this.task = task;
    const fromRevision = task.flags.integer('rev');
    const options = { previous: task.flags.isOn('prev-kv'), progress: true };
    this.events = session.client
      .withValues(bytes)
      .watch(selector, fromRevision > 0 ? { ...options, fromRevision } : options);
  }

  /** Ends when the server cancels the watch. */
  async run(): Promise<void> {
    const { stdout, stderr } = this.session.program;
    try {
      for await (const { events, header, revision } of this.events.batches()) {
        if (events.length === 0) {
          if (!this.wantsNotice()) continue;
          stdout.write(`progress notify: ${revision}\n`);
        }
        const response = WatchResponse.create({ header, events: events.map(encodeEvent) });
        if (events.length > 0 || this.session.format === 'json')
          this.session.print(watchRendering(response, this.session));
        for (const event of response.events) await this.runCommand(event, header?.revision ?? revision);
      }
    } catch (error) {
      if (error instanceof SilentExit) throw error;
      const isCompacted = error instanceof CompactedError && error.name !== ClusterReplacedError.name;
      const text = isCompacted ? 'etcdserver: mvcc: required revision has been compacted' : describeFailure(error).text;
      stderr.write(`watch was canceled (${text})\n`);
      if (this.session.format !== 'simple') await this.printEnd(isCompacted ? error.compactRevision : 0);
    }
  }

  private async printEnd(compactRevision: number): Promise<void> {
    const { header } = await this.session.call(Status, {});
    const response = WatchResponse.create({
      canceled: true,
      compactRevision,
      header: header && { ...header, revision: 0 },
    });
    this.session.print(watchRendering(response, this.session));
  }

  private wantsNotice(): boolean {
    if (this.awaitedNotices === 0) return this.task.flags.isOn('progress-notify');
    this.awaitedNotices--;
    return true;
  }

  /**
   * Asks the server for a notice that it has sent all events. The client knows only a moment after the creation whether
   * the server can do it.
   */
  requestNotice(): void {
    this.awaitedNotices++;
    const ask = () => {
      if (!this.events.requestProgress()) unrefClock.setTimer(noticeRetryMs, ask);
    };
    ask();
  }

  private async runCommand({ type, kv }: mvccpb.Event, revision: number): Promise<void> {
    const { program } = this.session;
    if (this.task.command.length === 0) return;
    const env = {
      ...program.env,
      ETCD_WATCH_REVISION: String(revision),
      ETCD_WATCH_EVENT_TYPE: `"${type === mvccpb.EventType.DELETE ? 'DELETE' : 'PUT'}"`,
      ETCD_WATCH_KEY: goQuote(kv?.key ?? ''),
      ETCD_WATCH_VALUE: goQuote(kv?.value ?? ''),
    };
    const problem = await new ChildCommand(this.task.command, env).ended.then(
      ({ code, signal, interruption }) => {
        if (interruption !== undefined) throw new SilentExit(128 + constants.signals[interruption]);
        return code === 0 ? undefined : code === null ? `signal: ${signal}` : `exit status ${code}`;
      },
      (error: Error) => error.message,
    );
    if (problem === undefined) return;
    program.stderr.write(`command [${this.task.command.map((word) => goQuote(word)).join(' ')}] error (${problem})\n`);
    throw new SilentExit(exitCodes.failure);
  }
}

const noticeRetryMs = 20;

function encodeEvent({ type, key, keyBytes, revision, current, previous }: KeyEvent<Uint8Array>): mvccpb.Event {
  const { Event, EventType, KeyValue } = mvccpb;
  const name = keyBytes ?? Buffer.from(key);
  const kv = KeyValue.create(current === undefined ? { key: name, modRevision: revision } : { ...current, key: name });
  const prevKv = previous && KeyValue.create({ ...previous, key: name });
  return Event.create({ type: type === 'delete' ? EventType.DELETE : EventType.PUT, kv, prevKv });
}

/** Runs the interactive mode until an error. Each input line creates a watch or asks for a progress notice. */
async function readWatches(session: Session, environment: readonly string[]): Promise<void> {
  const lines = new InputLines(session.program.stdin);
  try {
    await new Promise<never>((_, reject) => {
      readRequests(session, environment, lines, reject).catch(reject);
    });
  } finally {
    lines.close();
  }
}

/** @param onFailure is called when the command of a watch fails */
async function readRequests(
  session: Session,
  environment: readonly string[],
  lines: InputLines,
  onFailure: (error: unknown) => void,
): Promise<void> {
  const { stderr } = session.program;
  const printers: Printer[] = [];
  for (;;) {
    const line = await lines.next();
    if (line === undefined) throw new ExitError(exitCodes.invalidInput, 'error reading watch request line: EOF');
    const [word, ...words] = splitWords(line);
    if (word === undefined) {
      stderr.write(`Invalid command: ${line} (watch and progress supported)\n`);
    } else if (word === 'progress') {
      for (const printer of printers) printer.requestNotice();
    } else if (word !== 'watch') {
      stderr.write(`Invalid command ${line} (only support watch)\n`);
    } else if (words.length === 0 && environment.length === 0) {
      stderr.write(`Invalid command ${line} (command type or key is not provided)\n`);
    } else {
      const task = readTask(readLine(words), environment);
      const printer = new Printer(session, task, selectorOf(task));
      printers.push(printer);
      printer.run().catch(onFailure);
    }
  }
}

function readLine(words: readonly string[]): WatchArguments {
  try {
    const { values: flags, args, argsBeforeDashes } = readFlags(watchFlags, words);
    return { args, argsBeforeDashes, flags };
  } catch (error) {
    if (error instanceof FlagError) throw (error.mistake.kind === 'unknown' ? badArguments : badUsage)(error.message);
    throw error;
  }
}
