import { launch, launchFresh, type RunningServer } from '@quorate/harness';
import type { Options } from '../options.ts';
import { unifiedDiff } from '../support/diff.ts';
import { shouldRun } from '../support/parts.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { canonicalMessage, canonicalResult } from './canonical.ts';
import { type CallOptions, type CallResult, Connection } from './connection.ts';
import { ResultCounts } from './result-counts.ts';
import type { Message } from './services.ts';
import { normalizeTies } from './ties.ts';

/** A part ends after this number of differences, because further ones would only repeat them. */
const DIFFERENCES_MAX = 40;

interface ServerEntry {
  server: RunningServer;
  connection: Connection;
}

export interface CompareOptions extends CallOptions {
  /** The names of fields whose values may differ. */
  readonly masked?: readonly string[];
  /** Returns the metadata of each server, when it differs (tokens). */
  readonly metadataOf?: (role: ServerRole) => Readonly<Record<string, string>>;
  /** Tells whether the request must succeed or fail on the reference; undefined for either. */
  readonly expectOk?: boolean | undefined;
}

export type ServerRole = 'reference' | 'underTest';

/** The flags of both servers, or of each one. */
export type ExtraArgs = readonly string[] | ((role: ServerRole) => readonly string[]);

/** The reference and the server under test, which receive the same requests. */
export class ServerPair {
  private readonly servers: Record<ServerRole, ServerEntry>;
  private readonly report: Report;
  private readonly part: string;
  private differences = 0;
  private readonly counts = new ResultCounts();

  constructor(part: string, report: Report, reference: RunningServer, underTest: RunningServer) {
    this.part = part;
    this.report = report;
    this.servers = {
      reference: { server: reference, connection: new Connection(reference.endpoint) },
      underTest: { server: underTest, connection: new Connection(underTest.endpoint) },
    };
  }

  connection(role: ServerRole): Connection {
    return this.servers[role].connection;
  }

  server(role: ServerRole): RunningServer {
    return this.servers[role].server;
  }

  async both<T>(action: (connection: Connection, role: ServerRole) => Promise<T>): Promise<Record<ServerRole, T>> {
    const [reference, underTest] = await Promise.all([
      action(this.servers.reference.connection, 'reference'),
      action(this.servers.underTest.connection, 'underTest'),
    ]);
    return { reference, underTest };
  }

  /** Compares two texts and reports the result. */
  check(name: string, reference: string, underTest: string, context = ''): void {
    const diff = unifiedDiff(reference, underTest);
    if (diff === '') {
      this.report.pass(`${this.part}: ${name}`);
      return;
    }
    this.report.fail(`${this.part}: ${name}`, context === '' ? diff : `${context}\n${diff}`);
    this.differences++;
    const exit = this.servers.underTest.server.child.exit;
    if (exit !== undefined) throw new Error(`the server under test exited: ${exit}`);
    if (this.differences >= DIFFERENCES_MAX) throw new Error(`stopped after ${DIFFERENCES_MAX} differences`);
  }

  /** Runs an action with both servers, and compares the texts that it returns. */
  async compare(name: string, action: (connection: Connection, role: ServerRole) => Promise<string>, context = '') {
    const { reference, underTest } = await this.both(action);
    this.check(name, reference, underTest, context);
  }

  outcomes(): string {
    return `${this.part}: ${this.counts}`;
  }

  /** Reports a condition that must hold. */
  require(name: string, condition: boolean, detail: string): void {
    if (condition) this.report.pass(`${this.part}: ${name}`);
    else this.check(name, '', detail);
  }

  /** Sends one request to both servers and compares the responses. Returns that of the reference. */
  async unary(name: string, method: string, request: Message, options: CompareOptions = {}): Promise<CallResult> {
    const results = await this.both((connection, role) =>
      connection.unary(method, request, callOptions(options, role)),
    );
    const masked = options.masked ?? [];
    if (options.expectOk !== undefined && options.expectOk !== results.reference.ok) {
      const result = canonicalResult(results.reference);
      this.require(name, false, `the reference must ${options.expectOk ? 'succeed' : 'fail'}: ${result}`);
      return results.reference;
    }
    this.checkResults(name, method, request, results, masked);
    return results.reference;
  }

  checkResults(
    name: string,
    method: string,
    request: Message,
    results: Record<ServerRole, CallResult>,
    masked: readonly string[],
  ): void {
    this.counts.add(method, results.reference);
    const shown = (role: ServerRole): string => canonicalResult(normalizeTies(method, request, results[role]), masked);
    this.check(name, shown('reference'), shown('underTest'), `${method} ${canonicalMessage(request)}`);
  }

  /** Stops both servers (with SIGTERM or kill -9) and starts them again with the same data. */
  async restart(mode: 'stop' | 'kill'): Promise<void> {
    await Promise.all(
      Object.values(this.servers).map(async (role) => {
        role.connection.close();
        await (mode === 'stop' ? role.server.stop() : role.server.kill());
        role.server = await launch(role.server.options);
        role.connection = new Connection(role.server.endpoint);
      }),
    );
  }

  async close(): Promise<void> {
    await Promise.all(
      Object.values(this.servers).map(async (role) => {
        role.connection.close();
        await role.server.stop();
      }),
    );
  }
}

function callOptions(options: CompareOptions, role: ServerRole): CallOptions {
  return options.metadataOf === undefined ? options : { ...options, metadata: options.metadataOf(role) };
}

/** Runs one part with a new pair of servers. Every error becomes a failure with the name of the part. */
export async function runPart(
  part: string,
  options: Options,
  report: Report,
  directory: string,
  extraArgs: ExtraArgs,
  body: (pair: ServerPair) => Promise<void>,
): Promise<void> {
  if (!shouldRun(part, options, report)) return;
  let pair: ServerPair | undefined;
  try {
    const argsOf = (role: ServerRole) => (typeof extraArgs === 'function' ? extraArgs(role) : extraArgs);
    const [reference, underTest] = await Promise.all([
      launchFresh(options.reference, directory, argsOf('reference')),
      launchFresh(options.serverUnderTest, directory, argsOf('underTest')),
    ]);
    pair = new ServerPair(part, report, reference, underTest);
    await body(pair);
    if (options.verbose) report.note(pair.outcomes());
  } catch (error) {
    const server = pair?.server('underTest');
    const log = server?.child.exit === undefined ? '' : `\nserver under test exited:\n${server?.logTail() ?? ''}`;
    report.fail(part, `${errorText(error)}${log}`);
  } finally {
    await pair?.close();
  }
}
