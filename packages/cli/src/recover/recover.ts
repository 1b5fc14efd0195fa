import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { attempt, CleanupStack, hasCode, silentLogger } from '@quorate/base';
import { sleep } from '@quorate/base/node';
import {
  describeFindings,
  describeSpace,
  type Findings,
  type Plan,
  planRecovery,
  summarizeFiles,
  type Verdict,
} from '@quorate/recovery';
import { parseMemberUrl, printable } from '@quorate/text-formats';
import type { MemberConfig } from 'quorate/config';
import { type DirectoryPaths, type MemberRecovery, type MemberRecoveryOptions, openRecovery } from 'quorate/parts';
import { momentFlags } from '../backup/moment-flags.ts';
import { badArguments } from '../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation, type Program, SilentExit } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { readLine } from '../command-line/read-line.ts';
import { withExitCodes } from '../utl/failures.ts';
import { checkKeptFile } from './check-kept-file.ts';
import { readMemberSettings } from './member-settings.ts';
import { withMembership } from './membership.ts';
import { choiceLines, repeatCommand } from './repeat-command.ts';

/** A member that has just been started needs some seconds until it responds and is a voter. */
const patienceMs = 15_000;
const pauseMs = 500;

const momentNames = momentFlags.map(({ name }) => name);

/** Examines a stopped member, proposes a plan, and carries it out. */
export async function recover(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const { location, keep } = await sourcesOf(flags);
  const output = flags.text('output-dir');
  const options: MemberRecoveryOptions = {
    keep,
    compared: flags.list('compare').map(pathsOf),
    replaces: flags.isOn('replace'),
    isDryRun: flags.isOn('dry-run'),
    isWithoutBackup: flags.isOn('without-backup'),
    stopsFormerMembers: flags.isOn('stop-former-members'),
    marksCompacted: flags.isOn('mark-compacted'),
    salvages: flags.isOn('salvage'),
    combined: flags
      .list('combine')
      .map(pathsOf)
      .map((paths) => ({ ...paths, isFile: statSync(paths.path).isFile() })),
    outputPath: output === '' ? undefined : resolve(output),
  };
  if (keep?.kind === 'snapshot') await checkKeptFile(keep.path);
  const salvages = options.salvages || options.combined?.length || output !== '';
  if (options.replaces === true && keep !== undefined && keep.kind !== 'cluster')
    throw badArguments('--replace gives up the files of this member, so --keep must be a peer URL');
  if ((salvages || location) && (options.replaces || keep?.kind === 'cluster'))
    throw badArguments(
      'a member that joins a running cluster gets its data from there, and needs no salvage or backup',
    );
  if (keep?.kind === 'backup' && (salvages || options.isWithoutBackup))
    throw badArguments('a restore of the backup cannot have --without-backup, --salvage, --combine or --output-dir');
  // A unit may change the working directory.
  for (const name of ['cacert', 'cert', 'key', 'password-file', 'identity-file', 'summary-file'])
    if (flags.text(name) !== '') flags.set(name, resolve(flags.text(name)));
  const { config, source, serviceUser } = await readMemberSettings(invocation);
  if (config.forceNewCluster)
    throw badArguments(
      "remove force-new-cluster from the member's settings: each start with it removes the other members",
    );
  if (source !== undefined) say(invocation, `The settings are from ${source}.`);
  if (location === undefined) return run(invocation, config, { ...options, serviceUser });
  const { withBackup } = await import('./with-backup.ts');
  await withBackup(invocation, { location, isChosen: keep?.kind === 'backup' }, (backup) => {
    // Even a backup whose writes are unwanted shows which revisions clients have seen.
    const used = { backup: options.isWithoutBackup ? undefined : backup, savedRevision: backup.highestRevision };
    return run(invocation, config, { ...options, ...used, serviceUser });
  });
}

const say = ({ program }: Invocation, ...lines: readonly string[]): void =>
  void program.stdout.write(`${lines.flatMap((line) => line.split('\n').map(printable)).join('\n')}\n`);

async function run(invocation: Invocation, config: MemberConfig, options: MemberRecoveryOptions): Promise<void> {
  const cleanup = new CleanupStack();
  const deps = { logger: silentLogger, withMembership: withMembership(invocation, config) };
  await withExitCodes(async () => {
    const recovery = await openRecovery(deps, config, options, cleanup);
    const [findings, verdict] = await examine(recovery, options.isDryRun === true ? 0 : patienceMs);
    say(invocation, ...describeFindings(findings, Date.now()), '');
    writeSummary(invocation, findings, false);
    if (verdict.kind === 'needless') return say(invocation, `Nothing to recover. ${verdict.reason}`);
    if (verdict.kind === 'refused') {
      say(invocation, `Nothing was changed. ${verdict.reason}`, ...choiceLines(invocation, verdict.choices ?? []));
      throw new SilentExit(exitCodes.failure);
    }
    say(invocation, ...planLines(verdict), '');
    await recovery.checkSpace(verdict);
    if (options.isDryRun === true) return say(invocation, 'Nothing was changed, because of --dry-run.');
    if (!invocation.flags.isOn('yes')) await confirm(invocation, recovery, verdict);
    writeSummary(invocation, findings, true);
    const { aside, report } = await recovery.carryOut(findings, verdict);
    const reportLines =
      report === undefined ? [] : [`The report ${report} lists the lost revisions and the doubtful keys.`];
    const done = `Done.${aside === undefined ? '' : ` The former files are in ${aside}.`}`;
    say(invocation, done, ...reportLines, verdict.next);
  }).finally(() => cleanup.close());
}

function writeSummary({ flags }: Invocation, { own }: Findings, hasBegun: boolean): void {
  const path = flags.text('summary-file');
  if (path !== '') writeFileSync(path, `${JSON.stringify({ ...summarizeFiles(own), hasBegun })}\n`);
}

async function examine(recovery: MemberRecovery, waitMs: number): Promise<[Findings, Verdict]> {
  const endMs = performance.now() + waitMs;
  for (; ; await sleep(pauseMs)) {
    const findings = await recovery.examine().catch((error: Error) => {
      if (!hasCode(error, 'datadir/locked') && !hasCode(error, 'bbolt/timeout')) throw error;
      throw new ExitError(exitCodes.failure, `${error.message}: stop that program first`);
    });
    const verdict = planRecovery(findings);
    if (verdict.kind !== 'refused' || verdict.mayPass !== true || performance.now() > endMs) return [findings, verdict];
  }
}

const planLines = ({ summary, losses, space }: Plan): string[] => [
  `Plan: ${summary}.`,
  ...(losses.length === 0 ? ['No write is lost.'] : losses).map((loss) => `  - ${loss}`),
  ...(space === undefined ? [] : describeSpace(space)).map((line) => `  - ${line}`),
];

async function ask({ stdin, stdout }: Program, question: string): Promise<string> {
  stdout.write(`${question} `);
  const answer = await readLine(stdin).finally(() => stdin.pause());
  if (stdin.isTTY !== true) stdout.write('\n');
  if (stdin.isTTY !== true && answer === '')
    throw new ExitError(exitCodes.failure, 'nothing was changed; scripts need --yes');
  return answer.trim();
}

/** Members may start or stop while the person thinks, so the plan must still be the same after the answer. */
async function confirm(invocation: Invocation, recovery: MemberRecovery, plan: Plan): Promise<void> {
  const { program } = invocation;
  if (
    plan.asksForBackup === true &&
    !/^no?$/i.test(await ask(program, 'Does the cluster have a continuous backup? [Y/n]'))
  ) {
    const command = repeatCommand(invocation, ['--backup=LOCATION']);
    throw new ExitError(exitCodes.failure, `nothing was changed. Add the backup's directory or S3 URL:\n  ${command}`);
  }
  if (!/^y(es)?$/i.test(await ask(program, 'Carry out this plan? [y/N]')))
    throw new ExitError(exitCodes.failure, 'nothing was changed');
  const [, again] = await examine(recovery, 0);
  if (again.kind !== 'plan' || String(planLines(again)) !== String(planLines(plan)))
    throw new ExitError(exitCodes.failure, 'the other members have changed meanwhile: run the command again');
}

/** Returns the location of the continuous backup, and the data that the operator has chosen. */
async function sourcesOf(flags: FlagValues): Promise<{ location?: string; keep?: MemberRecoveryOptions['keep'] }> {
  const locationOf = (text: string) => (text.includes('://') ? text : resolve(text));
  const keepsBackup = flags.isSet('keep') && (await isContinuousBackup(flags.text('keep')));
  const name = keepsBackup ? 'keep' : 'backup';
  const keep = flags.isSet('keep') && !keepsBackup ? choiceOf(flags.text('keep')) : undefined;
  if (flags.text(name) === '') {
    if (flags.isSet('backup')) throw badArguments('--backup is empty; without a backup, use --without-backup');
    const needless = momentNames.find((one) => flags.isSet(one));
    if (needless !== undefined) throw badArguments(`--${needless} needs a continuous backup in --keep or --backup`);
    return { keep };
  }
  const location = locationOf(flags.text(name));
  if (flags.isSet('backup') && locationOf(flags.text('backup')) !== location)
    throw badArguments('--keep and --backup name different backups');
  if (!keepsBackup && !flags.isSet('time') && !flags.isSet('revision')) return { location, keep };
  if (keep !== undefined)
    throw badArguments('--time and --revision restore the backup, so --keep cannot name other data');
  // An interrupted restore continues only for the same moment.
  const moment = momentNames.filter((one) => flags.isSet(one)).map((one) => `--${one}=${flags.text(one)}`);
  return { location, keep: { kind: 'backup', text: [location, ...moment].join(' ') } };
}

/** Recognizes the target of a continuous backup, and the folder of one of its timelines. */
async function isContinuousBackup(location: string): Promise<boolean> {
  if (/^s3:\/\//i.test(location)) return true;
  const names = attempt(() => readdirSync(location));
  if (names === undefined || names.includes('member')) return false;
  const { clusterIdOf } = await import('@quorate/backup/parts');
  return [basename(location), ...names].some((name) => clusterIdOf(name) !== undefined);
}

function choiceOf(text: string): MemberRecoveryOptions['keep'] {
  if (/^\w+:\/\//.test(text)) {
    try {
      return { kind: 'cluster', text, url: parseMemberUrl(text.replace(/\/$/, '')).href };
    } catch (error) {
      throw badArguments(`--keep: ${(error as Error).message}`);
    }
  }
  const found = statSync(text, { throwIfNoEntry: false });
  if (found === undefined && /:\d+$/.test(text))
    throw badArguments('a peer URL in --keep begins with http:// or https://');
  if (found?.isDirectory() === false || (found === undefined && !text.includes('+')))
    return { kind: 'snapshot', text: resolve(text), path: resolve(text) };
  const { path, walPath } = pathsOf(text);
  return { kind: 'directory', text: walPath === undefined ? path : `${path}+${walPath}`, path, walPath };
}

function pathsOf(text: string): DirectoryPaths {
  const parts = existsSync(text) ? [text] : text.split('+');
  const missing = parts.find((part) => !existsSync(part));
  if (missing !== undefined || parts.length > 2)
    throw badArguments(`${JSON.stringify(missing ?? text)} does not exist`);
  const [path, walPath] = parts.map((part) => resolve(part));
  return { path: path as string, walPath };
}
