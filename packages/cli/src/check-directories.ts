import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Explanation, MemberConfig } from 'quorate/config';
import type { Program } from './command-line/command.ts';
import { tellPerson } from './command-line/tell-person.ts';
import type { Configuration } from './configuration.ts';
import { dataDirKind } from './data-dir-kind.ts';
import { describeError } from './describe-error.ts';
import { systemErrorText } from './system-error.ts';
import { StartLog } from './terminal.ts';

/**
 * Checks the data directory, and the volumes of the container image.
 * @returns the settings for this machine, or the exit code after it has reported why no member can start
 */
export async function checkDirectories(
  configuration: Configuration,
  program: Program,
): Promise<{ readonly config: MemberConfig; readonly hasMember: boolean } | { readonly exitCode: number }> {
  const image = program.env.QUORATE_IMAGE ? await import('./container-image.ts') : undefined;
  const config = image?.withHealthListener(configuration.config) ?? configuration.config;
  if (image?.checkVolumes(configuration.logger, config) === false) return { exitCode: 1 };
  const found = await checkDataDir(configuration, program);
  return typeof found === 'number' ? { exitCode: found } : { config, hasMember: found === 'member' };
}

/** Logs what the data directory contains. @returns that content, or the exit code if no member can start there */
async function checkDataDir({ config, logger }: Configuration, program: Program): Promise<'empty' | 'member' | number> {
  const { dataDir } = config;
  let kind: ReturnType<typeof dataDirKind>;
  try {
    kind = dataDirKind(logger, dataDir);
  } catch (error) {
    if (!(logger instanceof StartLog))
      logger.fatal('failed to list data directory', { dir: dataDir, error: describeError(error) });
    await explainFailure(program, error, {
      problem: `failed to list data directory ${dataDir}: ${systemErrorText(error)}`,
    });
    return 1;
  }
  if (existsSync(join(dataDir, 'snap', 'db'))) {
    const advice = 'To use that database, set --data-dir to the parent directory.';
    const database = join(dataDir, 'snap');
    if (kind === 'empty') {
      logger.fatal('refused to start empty beside a database', { 'data-dir': dataDir, found: database, advice });
      return 1;
    }
    tellPerson(program, `Warning: the member does not use the database in ${database}. ${advice}`);
  }
  const fields = { 'data-dir': dataDir, 'dir-type': kind };
  switch (kind) {
    case 'empty':
      logger.info('Initialize and start etcd server', fields);
      return kind;
    case 'member':
      logger.info('server has already been initialized', fields);
      return kind;
    case 'proxy':
      logger.info('server has already been initialized', fields);
      logger.fatal('v2 http proxy has already been deprecated in 3.6', { 'dir-type': kind });
      return 2;
    case 'broken':
      logger.fatal('invalid datadir; both member and proxy directories exist', { 'data-dir': dataDir });
      return 1;
    default:
      return kind satisfies never;
  }
}

/** A person gets the reason also if the log goes to a file. */
export async function explainFailure(program: Program, error: unknown, explanation?: Explanation): Promise<void> {
  if (program.stderr.isTTY === true)
    (await import('./explain-start.ts')).explainStartFailure(program, error, explanation);
}
