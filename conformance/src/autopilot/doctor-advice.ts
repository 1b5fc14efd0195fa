import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { run, serverProgram, waitUntil } from '@quorate/harness';
import { waitFor } from '../support/wait-for.ts';
import { recoverAndStart } from './files.ts';
import { type Machine, TIMEOUT_MS } from './machine.ts';
import { type Site, tryTool } from './site.ts';

export interface Step {
  readonly text: string;
  readonly details?: readonly string[];
  readonly commands: readonly string[];
}

export interface Finding {
  readonly code: string;
  readonly severity: string;
  readonly summary: string;
  readonly recoverFrom?: string;
  readonly steps: readonly Step[];
}

/** A busy test machine may have a slow disk. */
const problemsIn = (json: string): Finding[] =>
  (JSON.parse(json).findings as Finding[]).filter(
    ({ code, severity }) => severity !== 'note' && !code.endsWith('-slow'),
  );

/** Runs the doctor once, and returns its warnings and critical findings. */
export async function examine(machines: readonly Machine[]): Promise<Finding[]> {
  const endpoints = `--endpoints=${machines.map(({ endpoint }) => endpoint)}`;
  return problemsIn((await tryTool('etcdctl', endpoints, '--command-timeout=2s', 'doctor', '-w', 'json')).stdout);
}

export const codesOf = (findings: readonly Finding[]): string[] => findings.map(({ code }) => code);

export function findingIn(findings: readonly Finding[], code: string): Finding {
  const finding = findings.find((one) => one.code === code);
  assert.ok(finding !== undefined, `the doctor reports [${codesOf(findings)}], but not ${code}`);
  return finding;
}

/** Repeats the doctor until it has the finding: members need a moment to notice a failure. */
export function whenFound(machines: readonly Machine[], code: string): Promise<Finding> {
  return waitFor(`the finding ${code}`, TIMEOUT_MS, async () =>
    (await examine(machines)).find((one) => one.code === code),
  );
}

export async function whenHealthy(machines: readonly Machine[]): Promise<void> {
  await waitUntil('a healthy cluster', TIMEOUT_MS, async () => (await examine(machines)).length === 0);
}

export function stepOf({ steps }: Finding, pattern: RegExp): Step {
  const step = steps.find(({ text }) => pattern.test(text));
  assert.ok(step !== undefined, `no step matches ${pattern}: ${JSON.stringify(steps)}`);
  return step;
}

/**
 * Runs a printed command in a shell, and returns its output. It repeats the command only while the cluster refuses it
 * for a reason that ends within seconds.
 */
export async function runPrinted(site: Site, command: string): Promise<string> {
  const program = serverProgram('quorate');
  assert.ok(program.found);
  const functions = `quorate() { ${[program.command, ...program.args].join(' ')} "$@"; }; etcdctl() { quorate ctl "$@"; }`;
  return waitFor(command, TIMEOUT_MS, async () => {
    const { exit, stdout, stderr } = await run('sh', ['-c', `${functions}; ${command}`], { cwd: site.directory });
    if (/unhealthy cluster|in sync with leader/.test(stderr)) return undefined;
    assert.ok(exit === 0 || command.includes(' doctor '), `${command}: ${stderr}`);
    return stdout;
  });
}

/** Runs a printed command that calls the doctor again. */
export async function examineAsPrinted(site: Site, command: string): Promise<Finding[]> {
  return problemsIn(await runPrinted(site, `${command} -w json`));
}

/** Starts a member as a printed command says, with the flags of the machine in place of the placeholder. */
export function startAsPrinted(machine: Machine, command = ''): void {
  machine.start(...(command.replaceAll('<its name>', machine.name).match(/--\S+/g) ?? []));
}

/**
 * Stops a member, runs the `quorate recover` that a step prints, and starts the member as usual.
 * @param choice replaces the placeholder of `--keep`
 */
export async function recoverAsPrinted(
  machine: Machine,
  { commands }: Step,
  choice?: string,
  ...moreFlags: readonly string[]
): Promise<void> {
  const printed =
    /^quorate recover (.*)<its usual flags>$/.exec(String(commands))?.[1] ?? assert.fail(String(commands));
  const flags = printed.replace(/(?<=--keep=)(<.*?>|FILE|PEER-URL)/, () => choice ?? assert.fail(printed));
  await recoverAndStart(
    machine,
    ...(flags.replace(/--backup=<.*>/, '--without-backup').match(/\S+/g) ?? []),
    ...moreFlags,
  );
}

/** Starts a member with the settings that `member add` has printed. */
export function startAsAdded(machine: Machine, output: string): void {
  const settings = [...output.matchAll(/^ETCD_(\w+)="(.*)"$/gm)];
  machine.start(...settings.map(([, name = '', value]) => `--${name.toLowerCase().replaceAll('_', '-')}=${value}`));
}

export function moveAside({ dataDir }: Machine): void {
  renameSync(dataDir, `${dataDir}.aside`);
}

export function swapDirectories(a: Machine, b: Machine): void {
  moveAside(a);
  renameSync(b.dataDir, a.dataDir);
  renameSync(`${a.dataDir}.aside`, b.dataDir);
}
