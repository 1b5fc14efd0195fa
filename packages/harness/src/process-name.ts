import assert from 'node:assert/strict';
import { basename, join } from 'node:path';
import { scratchDir } from './clean-up.ts';
import { launch, prepareServer } from './launch.ts';
import { run } from './process.ts';
import { type Program, programOnPath } from './programs.ts';
import type { LaunchOptions } from './server.ts';

/** Returns the programs that {@link checkProcessName} needs. */
export const processTools = (): Program[] => ['pgrep', 'pidof', 'ps'].map(programOnPath);

async function findPids(command: string, ...args: string[]): Promise<number[]> {
  return ((await run(command, args)).stdout.match(/\d+/g) ?? []).map(Number);
}

/**
 * Starts a member with a command that is called `etcd`. Then it finds and stops the member as start scripts do, for
 * example those of Bitnami's image. These scripts fail unless they find exactly one process.
 */
export async function checkProcessName(command: Pick<LaunchOptions, 'command' | 'commandArgs' | 'env'>): Promise<void> {
  const dataDir = join(scratchDir('process-name'), 'other-program');
  const last = `--data-dir=${dataDir}`;
  const options = await prepareServer('quorate', { ...command, dataDir, extraArgs: [last] });
  const member = await launch(options);
  try {
    // A launcher may run the member as its child. Other processes of this machine may be called etcd too.
    const started = Number(member.child.pid);
    const family = [started, ...(await findPids('pgrep', '-P', String(started)))];
    const find = async (tool: string, ...args: string[]) =>
      (await findPids(tool, ...args)).filter((pid) => family.includes(pid));
    const found = await find('pgrep', '-x', 'etcd');
    assert.equal(found.length, 1);
    assert.deepEqual(await find('pgrep', '-f', '^etcd'), found);
    assert.deepEqual(await find('pidof', 'etcd'), found);
    assert.deepEqual(await find('pidof', basename(dataDir)), []);
    const { stdout } = await run('ps', ['-ww', '-o', 'args=', '-p', String(found[0])]);
    assert.ok(stdout.startsWith('etcd ') && stdout.includes(last), stdout);
    const [running = ''] = await member.child.waitForLog(/^.*"Running: ".*$/m);
    const { args } = JSON.parse(running) as { readonly args: readonly string[] };
    assert.deepEqual([args[1], args.at(-1)], [last, last]);
    process.kill(Number(found[0]), 'SIGTERM');
    await member.child.exited;
    assert.match(member.child.log, /closed etcd server/);
  } finally {
    await member.kill();
  }
}
