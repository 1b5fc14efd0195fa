import { existsSync } from 'node:fs';
import { memberWarnings, reasonOf } from '@quorate/base';
import { createLogger, type LoggerOptions, type ProgramLogger } from '@quorate/telemetry/node';
import {
  addEnvironment,
  deprecationWarnings,
  ignoredSettings,
  type MemberConfig,
  makeConfig,
  parseArguments,
  type RawSettings,
  raiseRaftTimeouts,
  readLogConfig,
  refuseReplacedRestrictions,
  replacedByFile,
  type SettingNote,
  settingsFromFile,
  shownArguments,
  UsageError,
  type UsageErrorData,
  usageText,
} from 'quorate/config';
import type { CommandAdvisor } from './command-advice.ts';
import type { Program } from './command-line/command.ts';
import { tellPerson } from './command-line/tell-person.ts';
import { detectDefaultHost } from './default-host.ts';
import { printFlagHelp } from './help.ts';
import { systemErrorText } from './system-error.ts';
import { readableLog, StartLog } from './terminal.ts';
import { versionText } from './version-text.ts';

/** A member starts with these values. */
export interface Configuration {
  readonly config: MemberConfig;
  readonly settings: RawSettings;
  readonly logger: ProgramLogger;
}

type OpenLog = (options: LoggerOptions) => ProgramLogger;

/** The process must end if there is an exit code instead of a configuration. Everything has been reported then. */
export type ConfigurationOutcome = Configuration | { readonly exitCode: number };

/**
 * Reads the command line, the environment and the configuration file, and logs messages about them.
 * @param openLog opens the log that the settings describe
 */
export async function readConfiguration(
  args: readonly string[],
  program: Program,
  adviceForCommand: CommandAdvisor,
  openLog: OpenLog = createLogger,
): Promise<ConfigurationOutcome> {
  const reporter = new ErrorReporter(args, program);
  try {
    const given = parseArguments(args);
    if (given.values.get('version') === 'true') {
      program.stdout.write(versionText());
      return { exitCode: 0 };
    }
    const file = given.values.get('config-file') || program.env.ETCD_CONFIG_FILE || '';
    const settings = file === '' ? fromEnvironment(given, program, reporter) : await fromFile(given, file, program);
    if (file !== '') refuseReplacedRestrictions(given, program.env, settings);
    if (program.stderr.isTTY === true) {
      tellPerson(program, ...ignoredSettings(given, program.env, settings).map((text) => `Warning: ${text}`));
    }
    return makeConfiguration(given, settings, file, program, reporter, openLogger(settings, program, openLog));
  } catch (error) {
    const exitCode = await reporter.report(error, adviceForCommand);
    return { exitCode };
  }
}

/** Reads the same settings for a tool, which must not write to the member's log. @throws UsageError */
export async function readQuietly(args: readonly string[], program: Program): Promise<MemberConfig> {
  const given = parseArguments(args);
  const file = given.values.get('config-file') || program.env.ETCD_CONFIG_FILE || '';
  const settings = file === '' ? given : await fromFile(given, file, program);
  if (file === '') addEnvironment(settings, program.env, existsSync);
  for (const text of ignoredSettings(given, program.env, settings)) program.stderr.write(`Warning: ${text}\n`);
  const host = defaultHost();
  return makeConfig(settings, 'address' in host ? { defaultHost: host.address } : {});
}

function makeConfiguration(
  given: RawSettings,
  settings: RawSettings,
  file: string,
  program: Program,
  reporter: ErrorReporter,
  logger: ProgramLogger,
): Configuration {
  if (file === '') reporter.logger = logger;
  // A person at a terminal has got this warning already.
  else if (!(logger instanceof StartLog)) {
    for (const text of replacedByFile(given, program.env, settings))
      settings.notes.push({ level: 'warn', message: `configuration file: ${text}` });
  }
  const host = defaultHost();
  let config: MemberConfig;
  try {
    config = makeConfig(settings, 'address' in host ? { defaultHost: host.address } : {});
  } catch (error) {
    logNotes(logger, settings.warnings);
    logNotes(logger, file === '' ? deprecationWarnings(settings) : settings.notes);
    throw error;
  }
  reporter.logger = logger;
  logNotes(logger, settings.warnings);
  if (file !== '') {
    logger.info(
      'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided',
      { path: file },
    );
    logNotes(logger, settings.notes);
  }
  logNotes(logger, deprecationWarnings(settings));
  reporter.logCommandLine();
  if (!('address' in host)) logger.info('failed to detect default host', { error: host.reason });
  else if (isAdvertised(config, host.address))
    logger.info('detected default host for advertise', { host: host.address });
  if (!settings.values.get('data-dir')) {
    logger.warn(memberWarnings.defaultDataDir, { 'data-dir': config.dataDir });
  }
  return { config, settings, logger };
}

function fromEnvironment(settings: RawSettings, program: Program, reporter: ErrorReporter): RawSettings {
  try {
    addEnvironment(settings, program.env, existsSync);
    raiseRaftTimeouts(settings);
  } finally {
    const options = readableLog(program, firstLog, settings);
    logNotes(options === firstLog ? reporter.logger : createLogger(options), settings.notes);
  }
  return settings;
}

/** Returns the settings of the file. Two flags have no key there and come from the command line. @throws UsageError */
async function fromFile(given: RawSettings, file: string, program: Program): Promise<RawSettings> {
  const { readConfigurationFile } = await import('./configuration-file.ts');
  const { tree, source, notes } = readConfigurationFile(file);
  const settings = settingsFromFile(tree, source);
  if (Object.keys(tree ?? {}).length === 0) {
    tellPerson(program, `Warning: the configuration file ${file} is empty, so all settings have their defaults.`);
  }
  settings.notes.unshift(...notes);
  for (const flag of ['raft-read-timeout', 'raft-write-timeout']) {
    const value = given.values.get(flag);
    if (value !== undefined) settings.values.set(flag, value);
  }
  return settings;
}

function openLogger(settings: RawSettings, program: Program, openLog: OpenLog): ProgramLogger {
  const options = readLogConfig(settings);
  try {
    const readable = readableLog(program, options, settings);
    const logger = openLog(readable);
    return readable.format === 'terminal' ? new StartLog(logger, !settings.values.has('log-level')) : logger;
  } catch (error) {
    const { path } = error as { path?: string };
    const reason = (error as Error).message;
    if (path === undefined) throw new UsageError(reason, 1, 'verify');
    const message = `open sink ${JSON.stringify(path)}: open ${path}: ${systemErrorText(error)}`;
    throw new UsageError(message, 1, 'verify', {}, { reason: reasonOf(error) });
  }
}

function defaultHost(): { readonly address: string } | { readonly reason: string } {
  try {
    return { address: detectDefaultHost() };
  } catch (error) {
    return { reason: systemErrorText(error) };
  }
}

function isAdvertised(config: MemberConfig, host: string): boolean {
  const listensOnAll = [config.listenPeerUrls, config.listenClientUrls].some((urls) => urls[0]?.host === '0.0.0.0');
  return listensOnAll && [...config.advertisePeerUrls, ...config.advertiseClientUrls].some((url) => url.host === host);
}

export function logNotes(logger: ProgramLogger, notes: readonly SettingNote[]): void {
  for (const { level, message, fields } of notes) logger[level](message, fields);
}

/** The log before the settings of the log are known. */
const firstLog: LoggerOptions = { level: 'info', format: 'json', outputs: [] };

/** Reports why no member starts. It uses the configured logger as soon as there is one. */
class ErrorReporter {
  logger: ProgramLogger = createLogger(firstLog);
  private readonly args: readonly string[];
  private readonly program: Program;

  constructor(args: readonly string[], program: Program) {
    this.args = args;
    this.program = program;
  }

  logCommandLine(): void {
    this.logger.info('Running: ', { args: ['quorate', ...shownArguments(this.args)] });
  }

  /** Reports a UsageError and returns the exit code. Throws any other error. */
  async report(error: unknown, adviceForCommand: CommandAdvisor): Promise<number> {
    if (!(error instanceof UsageError)) throw error;
    const data = error.data as UsageErrorData;
    if (this.program.stderr.isTTY !== true || error.format === 'help') this.print(error, data);
    else await (await import('./explain-start.ts')).explainUsageError(this.program, this.args, error, adviceForCommand);
    await this.logger.flush();
    return data.exitCode;
  }

  private print({ message, format, reason }: UsageError, { fields = {} }: UsageErrorData): void {
    switch (format) {
      case 'help':
        printFlagHelp(this.program);
        return;
      case 'usage':
        this.program.stderr.write(`${message}\n${fields.hint === undefined ? '' : `${fields.hint}\n`}${usageText}`);
        return;
      case 'plain':
        this.program.stderr.write(`${message}\n`);
        return;
      case 'fatal':
        this.logger.fatal(message, fields);
        return;
      case 'verify':
        this.logCommandLine();
        this.logger.warn('failed to verify flags', { error: message, ...fields });
        if (reason === 'config/advertise') this.logger.warn('advertise client URLs are not set', { error: message });
        return;
      default:
        format satisfies never;
    }
  }
}
