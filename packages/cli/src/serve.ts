import { CodedError, hasCode } from '@quorate/base';
import type { ProgramLogger } from '@quorate/telemetry/node';
import { startMember } from 'quorate';
import { checkDirectories, explainFailure } from './check-directories.ts';
import type { CommandAdvisor } from './command-advice.ts';
import type { Program } from './command-line/command.ts';
import { tellPerson } from './command-line/tell-person.ts';
import { type Configuration, logNotes, readConfiguration } from './configuration.ts';
import { describeError, isListenError, stackOf } from './describe-error.ts';
import { openFilesMax, reservedFiles } from './open-files.ts';
import { notifyServiceManager, StartStatus } from './service-manager.ts';
import { stopOnSignals } from './signals.ts';
import { StartLog, warnOfOtherMembers } from './terminal.ts';

export interface ServeDeps {
  readonly adviceForCommand: CommandAdvisor;
  /** Keeps the compiled code for the next start. */
  readonly saveCode: () => void;
}

/**
 * Starts a member, which runs until a signal stops it. An error of the member is logged as one entry and ends the
 * process.
 * @returns the exit code
 */
export async function serve(args: readonly string[], program: Program, deps: ServeDeps): Promise<number> {
  const outcome = await readConfiguration(args, program, deps.adviceForCommand);
  if ('exitCode' in outcome) return outcome.exitCode;
  const { logger, settings } = outcome;
  const checked = await checkDirectories(outcome, program);
  if ('exitCode' in checked) {
    await logger.flush();
    return checked.exitCode;
  }
  const { config, hasMember } = checked;
  const ignoresInitialCluster = hasMember && settings.values.has('initial-cluster') && config.autopilot === undefined;
  if (logger instanceof StartLog) logger.configured(config);
  // etcd checks the settings twice, so it logs these warnings again.
  logNotes(logger, settings.warnings);
  const onFatal = (error: unknown): void => {
    if (hasCode(error, 'member/removed')) {
      logger.warn('server error', { error: describeError(error) });
      if (logger instanceof StartLog) tellPerson(program, removedAdvice(config.dataDir));
      else logger.warn('data-dir used by this member must be removed', { 'data-dir': config.dataDir });
      void exit(logger, 0);
      return;
    }
    logger.error('the member stops because it cannot go on', { error: describeError(error), ...stackOf(error) });
    void exit(logger, 1);
  };
  // After an unexpected exception the state of the member is unknown, so it must not continue.
  process.on('uncaughtException', onFatal).on('unhandledRejection', onFatal);
  try {
    const status = new StartStatus(logger, program.env);
    const member = await startMember(config, {
      logger,
      onFatal,
      ownsProcess: true,
      onOpen: (opened) => {
        if (ignoresInitialCluster) warnOfOtherMembers(program, config, opened);
        if (logger instanceof StartLog) logger.opened(opened);
      },
      onReady: (ready) => {
        const stop = (): Promise<void> => {
          if (logger instanceof StartLog) logger.stopping();
          return ready.stop();
        };
        stopOnSignals({ stop }, logger);
        // The write is synchronous, so it comes before the first client.
        deps.saveCode();
      },
      onProgress: (text) => {
        status.report(text);
        if (logger instanceof StartLog) logger.progress(program, text);
      },
      ...connectionLimit(),
    });
    await status.end();
    await notifyServiceManager(logger, program.env);
    if (logger instanceof StartLog) logger.ready(program, member.clientUrls, config);
    return 0;
  } catch (error) {
    if (!(logger instanceof StartLog)) logStartFailure(outcome, error);
    await explainFailure(program, error);
    await logger.flush();
    program.exit?.(1);
    process.off('uncaughtException', onFatal).off('unhandledRejection', onFatal);
    return 1;
  }
}

const removedAdvice = (dataDir: string): string =>
  `${dataDir} belongs to a removed member. To join again, run "quorate recover" with the same flags. It keeps the files.`;

/**
 * Limits client connections, so that the member can still open its own files. (With fewer files than it needs, Node.js
 * cannot even load this program.)
 */
function connectionLimit(): { readonly connectionsMax?: number } {
  const filesMax = openFilesMax();
  return filesMax === undefined ? {} : { connectionsMax: Math.max(1, filesMax - reservedFiles) };
}

function logStartFailure({ config, logger }: Configuration, error: unknown): void {
  if (error instanceof CodedError && error.code === 'tls/self-signed') {
    logger.fatal(error.message, { error: describeError(error.cause) });
    return;
  }
  const fields = { error: describeError(error), ...stackOf(error) };
  if (hasCode(error, 'peer/listen')) logger.error('creating peer listener failed', fields);
  else if (!isOutsideBootstrap(error)) logger.error('bootstrap failed', fields);
  if (hasCode(error, 'discovery/refused')) {
    const { token, endpoints } = config.discovery.v3;
    logger.warn('failed to bootstrap; discovery token was already used', {
      'discovery-token': token,
      'discovery-endpoints': endpoints,
      error: describeError(error),
    });
    logger.warn('do not reuse discovery token; generate a new one to bootstrap a cluster');
    return;
  }
  logger.fatal('discovery failed', fields);
}

/** Errors with these codes are not part of the bootstrap in etcd, so they are not logged as such. */
const outsideBootstrap = ['config/start', 'tls/config', 'auth/token-options'];

function isOutsideBootstrap(error: unknown): boolean {
  return isListenError(error) || outsideBootstrap.some((code) => hasCode(error, code));
}

/** A member that has failed must not serve on while a slow reader takes its log. The rest is written at the exit. */
async function exit(logger: ProgramLogger, code: number): Promise<never> {
  await Promise.race([logger.flush(), new Promise((resolve) => setImmediate(resolve))]);
  process.exit(code);
}
