import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  conformanceDir,
  onPath,
  type Program,
  type RunResult,
  removeScratchDir,
  run,
  type ServerKind,
  scratchDir,
  serverProgram,
  type ToolVersion,
  toolProgram,
} from '@quorate/harness';

/** The packages of etcd's tests that the suite `upstream` runs. */
export const packages = ['e2e', 'common'] as const;
export type PackageName = (typeof packages)[number];
type TestPackage = PackageName | 'robustness';

const buildTimeoutMs = 20 * 60_000;
const testTimeoutMs = 10 * 60_000;
const builtDir = join(conformanceDir, '.bin');
const moduleDir = join(conformanceDir, 'go', 'upstream');

/** Builds the test programs and the previous etcd release. Returns the error, or undefined on success. */
export async function buildTestPrograms(packageNames: readonly TestPackage[]): Promise<string | undefined> {
  if (onPath('go') === undefined) return 'Go is not on the PATH';
  const script = join(conformanceDir, 'scripts', 'build-go.ts');
  const names = [...packageNames.map((name) => `${name}.test`), 'etcd36'];
  const { exit, stdout, stderr } = await run(process.execPath, [script, ...names], { timeoutMs: buildTimeoutMs });
  return exit === 0 ? undefined : `the build failed: ${`${stdout}${stderr}`.trim().split('\n').slice(-5).join('\n')}`;
}

/** Returns the folder of the test module, because the tests read certificates from it. */
function testsDir(): string {
  const args = ['list', '-m', '-f', '{{.Dir}}', 'go.etcd.io/etcd/tests/v3'];
  const { status, stdout, stderr } = spawnSync('go', args, { cwd: moduleDir, encoding: 'utf8' });
  if (status !== 0) throw new Error(`go ${args.join(' ')}: ${stderr}`);
  return stdout.trim();
}

/** The programs that the tests start. */
export interface TestedPrograms {
  readonly server: ServerKind;
  readonly tools: ToolVersion;
}

/** Creates the folder with the programs that the tests start. */
function makeBinDir({ server, tools }: TestedPrograms, parent: string): string {
  const binDir = join(parent, `bin-${server}-${tools}`);
  mkdirSync(binDir);
  const programs: Record<string, Program> = {
    etcd: serverProgram(server),
    etcdctl: toolProgram('etcdctl', tools),
    etcdutl: toolProgram('etcdutl', tools),
    'etcd-last-release': { found: true, command: join(builtDir, 'etcd36'), args: [] },
  };
  for (const [name, program] of Object.entries(programs)) {
    if (!program.found) throw new Error(program.reason);
    const path = join(binDir, name);
    if (program.args.length === 0) symlinkSync(program.command, path);
    else writeFileSync(path, `#!/bin/sh\nexec ${[program.command, ...program.args].join(' ')} "$@"\n`, { mode: 0o755 });
  }
  return binDir;
}

/** Runs a command in its own namespaces, where the fixed ports of the tests are free and all processes end with it. */
const isolation = [
  '--net',
  '--pid',
  '--fork',
  '--kill-child',
  '--mount-proc',
  'sh',
  '-c',
  'ip link set lo up && exec "$@"',
  'sh',
];

function canIsolate(): boolean {
  if (onPath('unshare') === undefined || onPath('ip') === undefined) return false;
  return spawnSync('unshare', [...isolation, 'true']).status === 0;
}

interface TestSetup {
  /** This command starts the test program, inside its namespaces. */
  readonly launcher?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs single tests of etcd's suites with a server. */
export class TestPrograms {
  /** Tells whether tests can run concurrently. */
  readonly isolated = canIsolate();
  private readonly sources = testsDir();
  private readonly scratch = scratchDir('upstream');
  private readonly binDirs = new Map<string, string>();

  async list(packageName: PackageName): Promise<string[]> {
    const cwd = join(this.sources, packageName);
    const { stdout, stderr, exit } = await run(join(builtDir, `${packageName}.test`), ['-test.list=^Test'], { cwd });
    if (exit !== 0) throw new Error(`the tests of ${packageName} cannot be listed: ${stderr}`);
    return stdout.split('\n').filter((line) => line.startsWith('Test'));
  }

  async run(
    packageName: TestPackage,
    test: string,
    tested: TestedPrograms,
    { launcher = [], env }: TestSetup = {},
  ): Promise<RunResult> {
    const key = `${tested.server} ${tested.tools}`;
    const binDir = this.binDirs.get(key) ?? makeBinDir(tested, this.scratch);
    this.binDirs.set(key, binDir);
    const temporary = scratchDir('upstream-test');
    const program = join(builtDir, `${packageName}.test`);
    const args = [`-test.run=^${test}$`, '-test.v', `-test.timeout=${testTimeoutMs}ms`, `-bin-dir=${binDir}`];
    const options = {
      cwd: join(this.sources, packageName),
      env: { ...env, TMPDIR: temporary },
      timeoutMs: testTimeoutMs + 30_000,
    };
    const [command, ...rest] = [...(this.isolated ? ['unshare', ...isolation] : []), ...launcher, program];
    const result = await run(command, [...rest, ...args], options);
    if (existsSync(temporary)) removeScratchDir(temporary);
    return result;
  }
}
