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
import { type DirectoryPaths, type MemberRecovery, type MemberRecoveryOptions, openRecovery } from 'quorate/parts';
import { badArguments } from '../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation, type Program, SilentExit } from '../command-line/command.ts';
import { readLine } from '../command-line/read-line.ts';
import { withExitCodes } from '../utl/failures.ts';
import { checkKeptFile } from './check-kept-file.ts';
import { readMemberSettings } from './member-settings.ts';
import { withMembership } from './membership.ts';

/** A member that has just been started needs some seconds until it responds and is a voter. */
const patienceMs = 15_000;
const pauseMs = 500;

/** Examines a stopped member, proposes a plan, and carries it out. */
export async function recover(invocation: Invocation): Promise<void> {
  const { program, flags } = invocation;
  if (flags.isSet('keep') && (await isContinuousBackup(flags.text('keep')))) {
    throw new ExitError(exitCodes.badArguments, '--keep cannot read a continuous backup', {
      advice: 'Restore each member with "quorate backup restore --from=LOCATION".',
    });
  }
  const options: MemberRecoveryOptions = {
    keep: flags.isSet('keep') ? choiceOf(flags.text('keep')) : undefined,
    compared: flags.list('compare').map(pathsOf),
    replaces: flags.isOn('replace'),
    isDryRun: flags.isOn('dry-run'),
    ...salvageOptionsOf(invocation),
  };
  if (options.keep?.kind === 'snapshot') await checkKeptFile(options.keep.path);
  const { salvages, combined, backup, outputPath } = options;
  if ((salvages || combined?.length || backup || outputPath) && (options.replaces || options.keep?.kind === 'cluster'))
    throw badArguments('a member that joins a running cluster gets its data from there, and needs no salvage');
  if (options.replaces === true && options.keep !== undefined && options.keep.kind !== 'cluster')
    throw badArguments('--replace gives up the files of this member, so --keep must be a peer URL');
  // A unit may change the working directory.
  for (const name of ['cacert', 'cert', 'key', 'password-file', 'identity-file', 'summary-file'])
    if (flags.text(name) !== '') flags.set(name, resolve(flags.text(name)));
  const { config, source, serviceUser } = await readMemberSettings(invocation);
  if (config.forceNewCluster)
    throw badArguments(
      "remove force-new-cluster from the member's settings: each start with it removes the other members",
    );
  const say = (...lines: readonly string[]): void =>
    void program.stdout.write(`${lines.flatMap((line) => line.split('\n').map(printable)).join('\n')}\n`);
  if (source !== undefined) say(`The settings are from ${source}.`);
  const cleanup = new CleanupStack();
  const deps = { logger: silentLogger, withMembership: withMembership(invocation, config) };
  await withExitCodes(async () => {
    const recovery = await openRecovery(deps, config, { ...options, serviceUser }, cleanup);
    const [findings, verdict] = await examine(recovery, options.isDryRun === true ? 0 : patienceMs);
    say(...describeFindings(findings, Date.now()), '');
    writeSummary(invocation, findings, false);
    if (verdict.kind === 'needless') return say(`Nothing to recover. ${verdict.reason}`);
    if (verdict.kind === 'refused') {
      say(`Nothing was changed. ${verdict.reason}`);
      throw new SilentExit(exitCodes.failure);
    }
    say(...planLines(verdict), '');
    await recovery.checkSpace(verdict);
    if (options.isDryRun === true) return say('Nothing was changed, because of --dry-run.');
    if (!flags.isOn('yes')) await confirm(program, recovery, verdict);
    writeSummary(invocation, findings, true);
    const { aside, report } = await recovery.carryOut(findings, verdict);
    const reportLines =
      report === undefined ? [] : [`The report ${report} lists the lost revisions and the doubtful keys.`];
    say(`Done.${aside === undefined ? '' : ` The former files are in ${aside}.`}`, ...reportLines, verdict.next);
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

/** Members may start or stop while the person thinks, so the plan must still be the same after the answer. */
async function confirm({ stdin, stdout }: Program, recovery: MemberRecovery, plan: Plan): Promise<void> {
  stdout.write('Carry out this plan? [y/N] ');
  const answer = await readLine(stdin).finally(() => stdin.pause());
  if (stdin.isTTY !== true) stdout.write('\n');
  if (!/^\s*y(es)?\s*$/i.test(answer))
    throw new ExitError(
      exitCodes.failure,
      `nothing was changed${stdin.isTTY !== true && answer === '' ? '; scripts need --yes' : ''}`,
    );
  const [, again] = await examine(recovery, 0);
  if (again.kind !== 'plan' || String(planLines(again)) !== String(planLines(plan)))
    throw new ExitError(exitCodes.failure, 'the other members have changed meanwhile: run the command again');
}

function salvageOptionsOf(invocation: Invocation): MemberRecoveryOptions {
  const { flags } = invocation;
  const [backup, output] = [flags.text('backup'), flags.text('output-dir')];
  const name = backup.includes('://') ? backup : resolve(backup);
  return {
    salvages: flags.isOn('salvage'),
    combined: flags
      .list('combine')
      .map(pathsOf)
      .map((paths) => ({ ...paths, isFile: statSync(paths.path).isFile() })),
    backup: backup === '' ? undefined : { name, write: (path) => writeBackup(invocation, name, path) },
    outputPath: output === '' ? undefined : resolve(output),
  };
}

async function writeBackup(invocation: Invocation, location: string, path: string): Promise<void> {
  const { writeLatest } = await import('../backup/source.ts');
  await writeLatest(invocation, location, path);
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
