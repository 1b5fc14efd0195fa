import assert from 'node:assert/strict';
import { accessSync, constants, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Need, programOnPath, run } from '@quorate/harness';

/** The longest commands build a root file system or an image. */
export const commandTimeoutMs = 1_200_000;

/** Returns the cgroups of this process in the hierarchies that systemd uses. */
export function ownCgroups(): string[] {
  const [mounts, groups] = [readFileSync('/proc/mounts', 'utf8'), readFileSync('/proc/self/cgroup', 'utf8')];
  const hierarchies = [
    [/^\S+ (\S+) cgroup2 /m, /^0::(.*)/m],
    [/^\S+ (\S+) cgroup \S*name=systemd/m, /:name=systemd:(.*)/],
  ] as const;
  return hierarchies.flatMap(([mount, group]) => {
    const [folder, path] = [mount.exec(mounts)?.[1], group.exec(groups)?.[1]];
    return folder === undefined || path === undefined ? [] : [join(folder, path)];
  });
}

/** Returns what a lab needs from this computer, for `report.lacks`. */
export function labNeeds(): Need[] {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    return [{ found: false, reason: 'the lab needs root on Linux' }];
  try {
    accessSync(join(ownCgroups()[0] ?? '', 'cgroup.subtree_control'), constants.W_OK);
  } catch {
    return [{ found: false, reason: 'the lab needs a writable cgroup of version 2' }];
  }
  return ['mmdebstrap', 'systemd-nspawn', 'ip', 'nsenter', 'unshare', 'pgrep', 'git', 'npm'].map(programOnPath);
}

/** Runs a script outside the machines, and returns its output. The script must succeed. */
export async function runOnHost(cwd: string, script: string, ...args: string[]): Promise<string> {
  const words = ['--norc', '-eo', 'pipefail', '-c', script, 'bash', ...args];
  const { exit, stdout, stderr } = await run('bash', words, { cwd, timeoutMs: commandTimeoutMs });
  assert.ok(exit === 0, `${script} exits with ${exit}:\n${(stdout + stderr).slice(-4000)}`);
  return stdout;
}
