import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type ClientVersion,
  conformanceDir,
  referenceOf,
  scratchDir,
  serverProgram,
  toolProgram,
  withScratchDirs,
} from '@quorate/harness';
import type { Options } from '../options.ts';
import { unifiedDiff } from '../support/diff.ts';
import type { Report } from '../support/report.ts';
import type { Mask } from './parse.ts';
import { parseSteps, type Setup, type Step, type StepFile } from './parse.ts';
import { type Outcome, type Side, StepRunner } from './step-runner.ts';
import { type ExplainedDifference, toolDifferences } from './tool-differences.ts';

interface Pair {
  readonly reference: StepRunner;
  readonly underTest: StepRunner;
}

/** What to compare. */
interface Comparison {
  /** The steps that are only for another client version are left out. */
  readonly client: ClientVersion;
  readonly reference: Side;
  readonly underTest: Side;
  /** Begins the names in reports. */
  readonly title: string;
  /** Steps whose results differ on purpose. */
  readonly explained?: readonly ExplainedDifference[];
}

async function runStep(runner: StepRunner, step: Exclude<Step, { kind: 'fresh' }>): Promise<Outcome> {
  switch (step.kind) {
    case 'run':
      return runner.run(step);
    case 'start':
      return runner.start(step);
    case 'input':
      return runner.input(step);
    case 'wait':
      return runner.wait(step);
    case 'end':
      return runner.end(step);
    case 'member':
      return runner.member(step);
    default:
      return step satisfies never;
  }
}

/** Returns why the result of the reference is wrong. A step must not pass because both servers fail in the same way. */
function findReferenceProblem(step: Step, outcome: Outcome): string | undefined {
  if (step.kind === 'run' && outcome.exit !== 'timeout') {
    const failed = outcome.exit !== 0;
    if (failed === step.mustFail) return undefined;
    return `the reference must ${step.mustFail ? 'fail' : 'succeed'}:\n${outcome.output}`;
  }
  return outcome.exit === 'timeout' ? `the step timed out on the reference:\n${outcome.output}` : undefined;
}

async function runFile(file: StepFile, comparison: Comparison, report: Report): Promise<void> {
  const scratch = scratchDir('steps');
  const steps = file.steps.filter(({ only }) => only === undefined || only === comparison.client);
  if (steps.length === 0) return;
  let pair = await startPair(comparison, file.setup, scratch);

  async function compare(name: string, step: Exclude<Step, { kind: 'fresh' }>): Promise<void> {
    const [reference, underTest] = await Promise.all([runStep(pair.reference, step), runStep(pair.underTest, step)]);
    const problem = findReferenceProblem(step, reference);
    const diff = unifiedDiff(reference.output, underTest.output);
    const explained = comparison.explained?.find((known) => known.file === file.name && known.text === step.text);
    if (problem !== undefined) report.fail(name, problem);
    else if (step.kind === 'run' && reference.exit !== underTest.exit) report.fail(name, diff);
    else if (explained !== undefined && diff !== '') report.note(`differs: ${name}: ${explained.reason}`);
    else if (explained !== undefined)
      report.fail(name, 'there is no difference any more, which an explanation expects');
    else if (diff !== '') report.fail(name, diff);
    else report.pass(name);
  }

  try {
    for (const step of steps) {
      if (step.kind === 'fresh') {
        await closePair(pair);
        pair = await startPair(comparison, step.setup, scratch);
        continue;
      }
      const name = `${comparison.title} ${file.name}:${step.line} [${step.group}] ${step.text.slice(0, 160)}`;
      await report.guard(name, () => compare(name, step));
    }
  } finally {
    await closePair(pair);
  }
}

async function startPair(comparison: Comparison, setup: Setup, scratch: string): Promise<Pair> {
  const start = (side: Side): Promise<StepRunner> => StepRunner.start(side, setup, scratch);
  const [reference, underTest] = await Promise.all([start(comparison.reference), start(comparison.underTest)]);
  return { reference, underTest };
}

async function closePair(pair: Pair): Promise<void> {
  await Promise.all([pair.reference.close(), pair.underTest.close()]);
}

function loadStepFiles(folder: string): StepFile[] {
  const directory = join(conformanceDir, folder);
  return readdirSync(directory)
    .filter((name) => name.endsWith('.txt'))
    .sort()
    .map((name) => parseSteps(name, readFileSync(join(directory, name), 'utf8')));
}

/** Runs every step file with every client version. The reference is the server of the same version. */
export async function runEtcdctlSuite(options: Options, report: Report): Promise<void> {
  const files = loadStepFiles('steps');
  for (const client of options.clients) {
    if (report.lacks(`etcdctl ${client}`, toolProgram('etcdctl', client), serverProgram(referenceOf(client)))) continue;
    const comparison: Comparison = {
      client,
      reference: { server: referenceOf(client), tools: client },
      underTest: { server: options.serverUnderTest, tools: client },
      title: `etcdctl ${client}`,
    };
    await runFiles(files, comparison, options, report);
  }
}

async function runFiles(
  files: readonly StepFile[],
  comparison: Comparison,
  options: Options,
  report: Report,
): Promise<void> {
  for (const file of files) {
    if (!file.name.includes(options.filter) || !file.clients.includes(comparison.client)) continue;
    await report.guard(`${comparison.title} ${file.name}`, () =>
      withScratchDirs(options.keep, () => runFile(file, comparison, report)),
    );
  }
}

/** Details of log lines that nobody reads by program. */
const logMasks: readonly Mask[] = [
  { pattern: /"(?:caller|peer|stacktrace)":"(?:[^"\\]|\\.)*",?/g, replacement: '' },
  { pattern: /,\}$/gm, replacement: '}' },
  { pattern: /"logger":"client"/g, replacement: '"logger":"etcd-client"' },
  { pattern: /etcd-endpoints:\/\/0x[0-9a-f]+\//g, replacement: 'etcd-endpoints://' },
  // etcdctl logs each attempt of a call, and ours the last one.
  { pattern: /^\{.*retrying of unary invoker failed.*\}\n(?=\{.*retrying of unary invoker failed)/gm, replacement: '' },
  // The texts for people are our own.
  { pattern: /^(?:Global )?Flags:\n(?: .*\n)*/gm, replacement: '' },
  { pattern: /^\{"level":"info".*\}\n/gm, replacement: '' },
  // etcdctl draws a progress bar into a pipe too.
  { pattern: /^\d+ \/ \d+ \[.*\n?/gm, replacement: '' },
  // The log lines of etcdutl.
  { pattern: /^\d{4}-\d\d-\d\dT\S+\t.*\n/gm, replacement: '' },
  { pattern: /^[\w./*()-]+\n\t\S+:\d+\n/gm, replacement: '' },
  // etcdctl also logs that a user was given without need, and runs `stty` where there is no terminal.
  { pattern: /^.*Auth\/Authenticate.*authentication is not enabled"\}\n/gm, replacement: '' },
  { pattern: /^stty: .*\n/gm, replacement: '' },
  { pattern: /code = DeadlineExceeded desc = .*"\}$/gm, replacement: 'code = DeadlineExceeded"}' },
];

/**
 * Runs every step file, and those for the tools alone, with etcd's tools and with ours. Both sides have the same kind
 * of server.
 */
export async function runToolsSuite(options: Options, report: Report): Promise<void> {
  for (const tool of ['etcdctl', 'etcdutl'] as const) {
    if (report.lacks('ctl', toolProgram(tool, '3.7'), toolProgram(tool, 'quorate'))) return;
  }
  const server = options.serverUnderTest;
  const comparison: Comparison = {
    client: '3.7',
    reference: { server, tools: '3.7', masks: logMasks },
    underTest: { server, tools: 'quorate', masks: logMasks },
    title: 'ctl',
    explained: toolDifferences,
  };
  await runFiles([...loadStepFiles('tool-steps'), ...loadStepFiles('steps')], comparison, options, report);
}
