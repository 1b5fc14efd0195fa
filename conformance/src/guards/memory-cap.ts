import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { commandOf, type LaunchOptions, serverProgram } from '@quorate/harness';
import { MEBIBYTE } from '../maintenance/memory.ts';

/** The memory of a small container. */
export const SMALL_CAP_BYTES = 256 * MEBIBYTE;
const ENTER_AND_RUN = 'echo $$ > "$0" && exec "$@"';
const REMOVE_ATTEMPTS = 250;
const REMOVE_RETRY_MS = 20;

/** The files that limit the memory and the swap space, for each version of cgroups. */
const limitFiles = {
  1: { memory: 'memory.limit_in_bytes', swap: 'memory.memsw.limit_in_bytes' },
  2: { memory: 'memory.max', swap: 'memory.swap.max' },
} as const;

interface Cgroup {
  readonly version: 1 | 2;
  readonly directory: string;
}

export const mebibytes = (bytes: number): string => `${Math.round(bytes / MEBIBYTE)} MiB`;

/** Finds the memory cgroup of this process. */
function ownCgroup(): Cgroup | undefined {
  const groups = readFileSync('/proc/self/cgroup', 'utf8');
  const pathV1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m.exec(groups)?.[1];
  const path = pathV1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  if (path === undefined) return undefined;
  const type = pathV1 === undefined ? / - cgroup2 / : / - cgroup \S+ \S*\bmemory\b/;
  for (const mount of readFileSync('/proc/self/mountinfo', 'utf8').split('\n')) {
    const [, , , root = '', mountPoint = ''] = mount.split(' ');
    if (!type.test(mount) || relative(root, path).startsWith('..')) continue;
    return { version: pathV1 === undefined ? 2 : 1, directory: join(mountPoint, relative(root, path)) };
  }
  return undefined;
}

/** Creates a child of this process's cgroup. Returns undefined if that needs more rights, or a change of the parent. */
function createCgroup(name: string, bytes: number): Cgroup | undefined {
  const parent = ownCgroup();
  if (parent === undefined) return undefined;
  const { version } = parent;
  const directory = join(parent.directory, `quorate-${process.pid}-${name}`);
  try {
    mkdirSync(directory);
  } catch {
    return undefined;
  }
  try {
    writeFileSync(join(directory, limitFiles[version].memory), String(bytes), { flag: 'r+' });
    // Version 1 limits the sum of memory and swap space.
    const swap = join(directory, limitFiles[version].swap);
    if (existsSync(swap)) writeFileSync(swap, String(version === 1 ? bytes : 0));
    return { version, directory };
  } catch {
    rmdirSync(directory);
    return undefined;
  }
}

/** Limits the memory of one member: with a cgroup if possible, and otherwise with the flag `--memory-limit`. */
export class MemoryCap {
  readonly bytes: number;
  private readonly cgroup: Cgroup | undefined;

  constructor(name: string, bytes: number, mayUseCgroup: boolean) {
    this.bytes = bytes;
    this.cgroup = mayUseCgroup ? createCgroup(name, bytes) : undefined;
    process.once('exit', this.remove);
  }

  toString(): string {
    const means = this.cgroup === undefined ? '--memory-limit and samples' : `a real cgroup v${this.cgroup.version}`;
    return `${mebibytes(this.bytes)}, by ${means}`;
  }

  /** Returns the options that start a server under this cap. */
  applyTo(options: LaunchOptions): LaunchOptions {
    if (this.cgroup === undefined) {
      const flags = options.kind === 'quorate' ? [`--memory-limit=${this.bytes}`] : [];
      return { ...options, extraArgs: [...(options.extraArgs ?? []), ...flags] };
    }
    const program = serverProgram(options.kind);
    const words = [commandOf(program), ...(program.found ? program.args : [])];
    const processes = join(this.cgroup.directory, 'cgroup.procs');
    return { ...options, command: 'sh', commandArgs: ['-c', ENTER_AND_RUN, processes, ...words] };
  }

  /** Removes the cgroup. The wait for a killed member is synchronous, because this also runs at the exit. */
  readonly remove = (): void => {
    process.off('exit', this.remove);
    if (this.cgroup === undefined) return;
    for (let attempt = 0; attempt < REMOVE_ATTEMPTS; attempt++) {
      try {
        rmdirSync(this.cgroup.directory);
        return;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EBUSY') break;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, REMOVE_RETRY_MS);
      }
    }
    console.log(`could not remove the cgroup ${this.cgroup.directory}`);
  };
}
