import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { type MemberConfig, UsageError } from 'quorate/config';
import type { MemberRecoveryOptions } from 'quorate/parts';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { readQuietly } from '../configuration.ts';
import { withExitCodes } from '../utl/failures.ts';
import { findUnit, readEnvironmentFile, readUnit } from './systemd-unit.ts';

interface MemberSettings extends Pick<MemberRecoveryOptions, 'serviceUser'> {
  readonly config: MemberConfig;
  /** The unit that has supplied the settings. */
  readonly source: string | undefined;
}

/** Returns the settings with which the member starts. */
export async function readMemberSettings({ program, args, flags }: Invocation): Promise<MemberSettings> {
  const file = flags.text('environment-file');
  const hasSettings = args.length > 0 || Object.keys(program.env).some((name) => name.startsWith('ETCD_'));
  const units = flags.isSet('unit') ? [flags.text('unit')] : hasSettings ? [] : ['quorate', 'etcd'];
  const path = units.map((name) => findUnit(name)).find((found) => found !== undefined);
  if (path === undefined && flags.isSet('unit'))
    throw new ExitError(exitCodes.badArguments, `there is no systemd unit ${JSON.stringify(flags.text('unit'))}`);
  const { unit, variables } = await withExitCodes(async () => {
    const read = path === undefined ? undefined : readUnit(path);
    const isOfUnit = read?.environmentFiles.includes(resolve(file)) === true;
    const variables = file === '' ? {} : readEnvironmentFile(file, { isForShell: !isOfUnit });
    // The unit often sets the data directory, which its environment file lacks.
    const applies = flags.isSet('unit') || file === '' || isOfUnit;
    return { unit: applies ? read : undefined, variables };
  });
  const env: NodeJS.ProcessEnv = { ...(unit?.env ?? program.env), ...variables };
  // A member refuses a flag beside its variable, but here the flag corrects what a file has.
  for (const word of unit === undefined && file === '' ? [] : args)
    delete env[`ETCD_${/^--?([\w-]+)/.exec(word)?.[1]?.toUpperCase().replaceAll('-', '_')}`];
  if (unit !== undefined) process.chdir(unit.workingDirectory);
  try {
    const config = await readQuietly([...(unit?.args ?? []), ...args], { ...program, env });
    const paths = { dataDir: resolve(config.dataDir), walDir: config.walDir && resolve(config.walDir) };
    return { config: { ...config, ...paths }, source: unit && path, serviceUser: unit && idsOf(unit.user) };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw new ExitError(exitCodes.badArguments, error.message, { ...error.explanation, cause: error });
  }
}

/** @returns undefined for root, and for a user that this machine does not know */
function idsOf(user: string): MemberSettings['serviceUser'] {
  const [uid, gid] = ['-u', '-g'].map((flag) =>
    Number(spawnSync('id', [flag, '--', user], { encoding: 'utf8' }).stdout),
  );
  return uid && gid !== undefined ? { uid, gid } : undefined;
}
