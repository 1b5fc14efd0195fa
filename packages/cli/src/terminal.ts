import { type Clock, memberWarnings } from '@quorate/base';
import { unrefClock } from '@quorate/base/node';
import type { LoggerOptions, ProgramLogger } from '@quorate/telemetry/node';
import { listed, printable } from '@quorate/text-formats';
import type { OpenedMember } from 'quorate';
import type { MemberConfig, RawSettings } from 'quorate/config';
import type { Program } from './command-line/command.ts';
import { tellPerson } from './command-line/tell-person.ts';
import { describeMember, PeerReport } from './peer-report.ts';

/**
 * Returns the settings of the log for a person who starts a member from the shell of a terminal: readable lines, and of
 * the usual messages only warnings. Log flags change that. Everywhere else the log is that of etcd.
 */
export function readableLog({ stderr }: Program, options: LoggerOptions, settings: RawSettings): LoggerOptions {
  const isShown = stderr.isTTY === true && options.outputs.every((name) => name === 'default' || name === 'stderr');
  if (!isShown || settings.values.has('log-format')) return options;
  return { ...options, format: 'terminal', level: settings.values.has('log-level') ? options.level : 'warn' };
}

/** These warnings are about defaults, which are right for a first try. */
const aboutDefaults: readonly string[] = [
  memberWarnings.singlePort,
  memberWarnings.defaultName,
  memberWarnings.defaultDataDir,
  memberWarnings.simpleToken,
];

/** Two warnings with the same message differ if one of these fields differs. Their values come from the settings. */
const subjectFields = ['key', 'setting', 'environment-variable', 'filename'];

/** Logs each warning of the start once, and none about defaults. Names the members that are not connected. */
export class StartLog implements ProgramLogger {
  private readonly inner: ProgramLogger;
  private readonly seen = new Set<string>();
  private isStarting = true;
  private lastReason: unknown;
  private initialCluster: MemberConfig['initialCluster'] = new Map();
  private readonly peers: PeerReport | undefined;

  /** @param isBrief replaces the repeated warnings about connections with a report of the changes */
  constructor(inner: ProgramLogger, isBrief: boolean, clock: Clock = unrefClock) {
    this.inner = inner;
    this.peers = isBrief ? new PeerReport(clock, (text) => inner.warn(text)) : undefined;
  }

  readonly debug: ProgramLogger['debug'] = (message, fields) => this.inner.debug(message, fields);
  readonly info: ProgramLogger['info'] = (message, fields) => this.inner.info(message, fields);
  readonly error: ProgramLogger['error'] = (message, fields) => this.inner.error(message, fields);
  readonly fatal: ProgramLogger['fatal'] = (message, fields) => this.inner.fatal(message, fields);
  readonly flush: ProgramLogger['flush'] = () => this.inner.flush();
  readonly droppedLines = (): number => this.inner.droppedLines?.() ?? 0;
  readonly stopBlocking = (): void => this.inner.stopBlocking?.();

  readonly warn: ProgramLogger['warn'] = (message, fields) => {
    if (this.peers?.absorbs(message, fields)) return;
    if (this.isStarting) {
      const key = [message, ...subjectFields.map((name) => fields?.[name])].join();
      // The autopilot repeats its warning while it waits, and the reason changes as other members start.
      const isRepeated = this.seen.has(key) && (fields?.reason === undefined || fields.reason === this.lastReason);
      if (isRepeated || aboutDefaults.includes(message)) return;
      this.seen.add(key);
      this.lastReason = fields?.reason ?? this.lastReason;
    }
    const { reason } = fields ?? {};
    this.inner.warn(message, typeof reason === 'string' ? { ...fields, reason: this.withNames(reason) } : fields);
  };

  /** The autopilot knows the members that it waits for only by their URLs. */
  private withNames(text: string): string {
    return text.replace(/\bhttps?:\/\/\S+:\d+/g, (url) => {
      const [name] = [...this.initialCluster].find(([, urls]) => urls.includes(url)) ?? [];
      return name === undefined ? url : `${name} (${url})`;
    });
  }

  /** Tells the person what a long start does, because the terminal shows only the warnings of the log. */
  progress(program: Pick<Program, 'stderr'>, text: string): void {
    if (this.isStarting) program.stderr.write(`Quorate is starting: ${text}.\n`);
  }

  /** Takes the names of the members from the configuration. */
  configured({ initialCluster }: Pick<MemberConfig, 'initialCluster'>): void {
    this.initialCluster = initialCluster;
  }

  /** Begins to report the connections of the member. */
  opened(member: OpenedMember): void {
    this.peers?.follow(member);
  }

  /** Ends the report of the connections. */
  stopping(): void {
    this.peers?.stop();
  }

  /** Tells the person that the member is ready. */
  ready(program: Pick<Program, 'stderr'>, clientUrls: readonly string[], config: MemberConfig): void {
    this.isStarting = false;
    this.peers?.ready();
    program.stderr.write(readyText(clientUrls, config.dataDir));
  }
}

export function readyText(clientUrls: readonly string[], dataDir: string): string {
  const [url = ''] = clientUrls;
  const test = url.startsWith('http://') ? ` Try it in a browser, or with curl ${url}/health.` : '';
  return `Quorate is ready on ${printable(clientUrls.join(', '))}, with its data in ${printable(dataDir)}.${printable(test)} Stop: Ctrl-C.\n`;
}

/** Warns a person if the data directory belongs to other members than those of `--initial-cluster`. */
export function warnOfOtherMembers(
  program: Pick<Program, 'stderr'>,
  config: MemberConfig,
  { cluster }: OpenedMember,
): void {
  // After a crash in the first start, the members may be only in the log.
  if (cluster.members.length === 0) return;
  const sorted = (urls: Iterable<readonly string[]>): string => [...urls].flat().sort().join();
  if (sorted(config.initialCluster.values()) === sorted(cluster.members.map(({ peerUrls }) => peerUrls))) return;
  const names = listed(cluster.members.map(describeMember).sort());
  tellPerson(
    program,
    `Warning: --initial-cluster has no effect, because ${config.dataDir} already belongs to a cluster of ${names}.`,
    'To add a member and keep the keys, run "quorate ctl member add". With an empty --data-dir, the member would not have these keys.',
  );
}
