import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type Program, type RunningServer, type RunResult, scratchDir, serverProgram } from '@quorate/harness';
import { reusablePorts } from '@quorate/testing/network';
import type { Options } from '../options.ts';
import { unifiedDiff } from '../support/diff.ts';
import type { Report } from '../support/report.ts';
import { type FlagCase, flagCases } from './cases.ts';
import { checkDiscovery, registryCases, singleMemberTokens, startRegistry } from './registry.ts';
import { transcriptOf } from './transcript.ts';

const endTimeoutMs = 15_000;
/** The log line of a server that has started, in both log formats. */
const readyText = /ready to (?:serve|proxy) client requests/;

/**
 * Starts both servers with the same flags, variables and files, valid and invalid ones, and compares their log lines
 * and exit codes.
 */
export async function runFlagsSuite(options: Options, report: Report): Promise<void> {
  if (report.lacks('flags', serverProgram('etcd37'))) return;
  const base = scratchDir('flags');
  const registry = await startRegistry(base);
  try {
    for (const [i, flagCase] of [...flagCases, ...registryCases].entries()) {
      const name = nameOf(flagCase);
      if (name.includes(options.filter)) await compare(name, flagCase, join(base, `${i}`), registry, options, report);
    }
    if ('flags discovery'.includes(options.filter)) await checkDiscovery(registry, options, report);
  } finally {
    await registry.kill();
  }
}

async function compare(
  name: string,
  flagCase: FlagCase,
  folder: string,
  registry: RunningServer,
  options: Options,
  report: Report,
): Promise<void> {
  const [expected, found] = await Promise.all(
    (['reference', 'underTest'] as const).map((role) => {
      const kind = role === 'reference' ? 'etcd37' : options.serverUnderTest;
      const extra = { '%REGISTRY': registry.clientUrl, '%TOKEN': singleMemberTokens[role] };
      return runCase(flagCase, serverProgram(kind), `${folder}-${role}`, extra);
    }),
  );
  if (flagCase.difference !== undefined && options.serverUnderTest === 'quorate') {
    const { pattern, reason } = flagCase.difference;
    if (pattern.test(found ?? '') && !pattern.test(expected ?? '')) report.pass(`${name} (differs: ${reason})`);
    else report.fail(name, `only Quorate must print ${pattern}\n${unifiedDiff(expected ?? '', found ?? '')}`);
  } else if (expected === found) report.pass(name);
  else report.fail(name, unifiedDiff(expected ?? '', found ?? ''));
}

function nameOf({ args = [], env = {}, file }: FlagCase): string {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  const parts = [...variables, ...args, ...(file === undefined ? [] : [`file ${JSON.stringify(file)}`])];
  return `flags ${parts.join(' ')}`;
}

async function runCase(
  { args: words = [], env: variables = {}, file, serves = false }: FlagCase,
  program: Program,
  folder: string,
  extra: Readonly<Record<string, string>>,
): Promise<string> {
  if (!program.found) throw new Error(program.reason);
  mkdirSync(folder, { recursive: true });
  const [client, peer] = await reusablePorts(2);
  const placeholders = Object.entries({ ...extra, '%DIR': folder, '%CLIENT': `${client}`, '%PEER': `${peer}` });
  const replacePlaceholders = (text: string) =>
    placeholders.reduce((filled, [mark, value]) => filled.replaceAll(mark, value), text);
  const args = words.map(replacePlaceholders);
  if (file !== undefined) {
    const path = join(folder, 'config.yaml');
    writeFileSync(path, replacePlaceholders(file));
    args.push(`--config-file=${path}`);
  }
  const env = Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, replacePlaceholders(value)]));
  const child = new Child(program.command, [...program.args, ...args], { cwd: folder, env });
  child.process.stdin.end();
  const result = await runUntilExit(child, serves);
  const mask = (text: string) => placeholders.reduce((masked, [mark, value]) => masked.replaceAll(value, mark), text);
  return transcriptOf(result, mask);
}

/** Waits until the server exits. Stops a server that has started successfully. */
async function runUntilExit(child: Child, serves: boolean): Promise<RunResult> {
  const isOver = () => serves && readyText.test(`${child.stdout}${child.stderr}`);
  const isReady = await child.waitForOutput(isOver, endTimeoutMs);
  if (isReady) child.signal('SIGTERM');
  else if (child.exit === undefined) child.signal('SIGKILL');
  const exit = await child.expectExit();
  return { stdout: child.stdout, stderr: child.stderr, exit: isReady ? 'after serving' : exit };
}
