import { createServer, type RequestListener, type Server } from 'node:http';
import type { Backup } from '@quorate/backup';
import { openBackup } from '@quorate/backup/parts';
import { humanBytes, type Logger, type LogLevel, messageOf, repeat, type Timer } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { connect, EtcdError } from '@quorate/client';
import { createLogger } from '@quorate/telemetry/node';
import { bindServer, refusingPages } from '@quorate/transport/node';
import { badArguments } from '../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation, SilentExit } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { Progress } from '../command-line/progress.ts';
import { connectionSettings } from '../ctl/connection-settings.ts';
import { addEnvironment } from '../ctl/environment.ts';
import { noteSignal } from '../npm-shell.ts';
import { endingSignals, endsAtHangUp, logIgnoredHangUps } from '../signal-policy.ts';
import { withExitCodes } from '../utl/failures.ts';
import { connectionFlags } from './connection-flags.ts';
import { readKeyFile } from './keys.ts';
import { MemberFollower } from './member-follower.ts';
import { durationOf } from './times.ts';

const statusMs = 250;

/** Runs the job until a signal arrives. */
export function runJob(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  addEnvironment(invocation, connectionFlags);
  const durations = {
    intervalMs: durationOf(flags, 'interval'),
    snapshotIntervalMs: durationOf(flags, 'snapshot-interval'),
    hashIntervalMs: durationOf(flags, 'hash-interval', { allowsZero: true }),
    retentionMs: durationOf(flags, 'retention'),
  };
  const isShown = program.stderr.isTTY === true;
  const progress = new Progress(program.stderr, 'backup');
  const logger = above(
    progress,
    createLogger({ level: 'info', format: isShown ? 'terminal' : 'json', outputs: [] }, 'backup'),
  );
  return withExitCodes(async () => {
    const recipients = await recipientsOf(flags);
    const unencrypted = flags.isOn('unencrypted');
    if (unencrypted && recipients.length > 0) throw badArguments('give --recipient or --unencrypted, not both');
    const { client, follower } = await clientOf(invocation, logger);
    let current: Backup | undefined;
    const server = await listen(flags.text('listen-metrics'), () => current);
    let timer: Timer | undefined;
    try {
      const options = { client, to: flags.text('to'), recipients, unencrypted, env: program.env, logger, ...durations };
      const { backup, job, stop } = await openBackup(options, { waitsAtStart: true });
      current = backup;
      follower.start(nodeClock);
      if (isShown) timer = repeat(nodeClock, statusMs, () => progress.show(statusText(backup, job.snapshotProgress)));
      await Promise.race([job.finished, nextSignal(logger)]);
      const problem = await stop();
      const fields = { 'saved-revision': backup.status.savedRevision };
      if (problem !== undefined) {
        logger.error('stopped, and the last changes may not be saved', { ...fields, problem });
        throw new SilentExit(exitCodes.failure);
      }
      logger.info('stopped with all changes saved', fields);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      const reason = error.symbol === 'ErrGRPCAuthFailed' ? error.symbol : undefined;
      throw new ExitError(exitCodes.badConnection, `${error.message}; a backup needs the role root`, { reason });
    } finally {
      timer?.cancel();
      follower.close();
      progress.end();
      server?.close().closeAllConnections();
      await client.close();
    }
  });
}

/** An empty flag, as from a variable that is not set, must not result in a backup without encryption. */
async function recipientsOf(flags: FlagValues): Promise<string[]> {
  const given = flags.isSet('recipient') ? flags.text('recipient').split(',') : [];
  const read = flags.isSet('recipients-file') ? await readKeyFile(flags.text('recipients-file')) : [];
  return [...given.map((key) => key.trim()), ...read];
}

async function clientOf(invocation: Invocation, logger: Logger) {
  const { endpoints, options } = await connectionSettings(invocation);
  try {
    const client = connect(endpoints, { ...options, onWarning: (message) => logger.warn(message) });
    const deps = { client, logger, connect: (url: string) => connect([url], options) };
    return { client, follower: new MemberFollower(deps, { hasTls: options.tls !== undefined }) };
  } catch (error) {
    throw badArguments(messageOf(error), { cause: error });
  }
}

/** Removes the line of the progress before each line of the log. */
function above(progress: Progress, logger: Logger): Logger {
  const writer =
    (level: LogLevel): Logger['info'] =>
    (message, fields) => {
      progress.end();
      logger[level](message, fields);
    };
  return {
    debug: writer('debug'),
    info: writer('info'),
    warn: writer('warn'),
    error: writer('error'),
    droppedLines: () => logger.droppedLines?.() ?? 0,
  };
}

function statusText(
  { status }: Backup,
  snapshot: { readonly bytes: number; readonly totalBytes: number } | undefined,
): string {
  const saved =
    status.savedRevision === 0
      ? 'nothing is saved yet'
      : `revision ${status.savedRevision}, ${status.lagSeconds.toFixed(1)} s behind`;
  return snapshot === undefined
    ? saved
    : `${saved}; snapshot ${humanBytes(snapshot.bytes)} of ${humanBytes(snapshot.totalBytes)}`;
}

/** A second signal ends the process at once. */
function nextSignal(logger: Logger): Promise<void> {
  const signals = [...endingSignals, ...(endsAtHangUp() ? (['SIGHUP'] as const) : [])];
  logIgnoredHangUps(logger, 'job');
  return new Promise((resolve) => {
    const onSignal = (received: NodeJS.Signals) => {
      noteSignal();
      // A terminal that closes sends SIGHUP twice.
      if (received === 'SIGHUP') process.on('SIGHUP', () => {});
      for (const signal of signals) process.off(signal, onSignal);
      resolve();
    };
    for (const signal of signals) process.removeAllListeners(signal).on(signal, onSignal);
  });
}

async function listen(address: string, backupOf: () => Backup | undefined): Promise<Server | undefined> {
  if (address === '') return undefined;
  const [, host = '', port] = /^(?:http:\/\/)?\[?([^/]*?)\]?:(\d{1,5})\/?$/.exec(address) ?? [];
  if (port === undefined || Number(port) > 65_535)
    throw badArguments('--listen-metrics must be HOST:PORT, such as 127.0.0.1:9379');
  const serve: RequestListener = ({ url = '' }, response) => {
    const [path] = url.split('?');
    const backup = backupOf();
    if (backup === undefined) response.writeHead(503).end();
    else if (path === '/metrics') response.setHeader('content-type', 'text/plain; version=0.0.4').end(backup.metrics());
    else if (path !== '/health') response.writeHead(404).end();
    else {
      const { status } = backup;
      response
        .writeHead(status.healthy ? 200 : 503, { 'content-type': 'application/json' })
        .end(JSON.stringify(status));
    }
  };
  const server = createServer(refusingPages({}, serve));
  await bindServer(server, { host, port: Number(port) });
  return server;
}
