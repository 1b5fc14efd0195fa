import { existsSync, readFileSync, statSync } from 'node:fs';
import { totalmem } from 'node:os';
import { delimiter, join } from 'node:path';
import { attempt } from '@quorate/base';
import { containerLimitBytes, memoryBudgetOf, readSize } from 'quorate/parts';
import { mayLoseDescriptors } from './inherited-descriptors.ts';
import { debuggerOptions, hasNodeOption } from './signal-policy.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** A process must get these settings at its start, because neither V8 nor glibc accepts them later. */
export interface LaunchPlan {
  readonly nodeOptions: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** This command opens the socket of systemd, and then becomes the program that follows it. It may be empty. */
  readonly wrapper: readonly string[];
}

const mebibyte = 1024 * 1024;
/** V8 chooses no smaller heap by itself. */
const oldSpaceMebibytesMin = 256;
/** These commands start faster and need less memory without options. */
const plainCommands = ['ctl', 'etcdctl', 'utl', 'etcdutl', 'backup', 'cert', 'help', 'version', '--version', '--help'];

/**
 * V8 counts new buffers as growth of its heap, and would collect a small heap after each 8 MB of values. While the
 * heap is smaller than this option's size, V8 collects only after each 64 MiB of buffers. All members get the same
 * size, because V8 rejects code that it has compiled with another size. Other commands do not get the option, because
 * they have no guard that keeps this much garbage within a memory limit.
 */
const collectionFloorOption = '--initial-old-space-size=112';

/** The backup job reaches this size during its first snapshot. V8 would double it again with later snapshots. */
const backupJobOption = '--max-semi-space-size=8';

/** A member collects its young generation early, and the guard of the heap starts collections too. */
const collectorOption = '--expose-gc';

/** The guard of the heap must not count buffers that a collection has already found dead. */
const guardOption = '--no-concurrent-array-buffer-sweeping';

/** Node.js cannot open a datagram socket by its path, but it can write to one that it inherits. */
const openNotifySocket = `use Socket; $^F = 1023; my ($socket, $path) = (undef, $ENV{NOTIFY_SOCKET} =~ s/^@/\\0/r);
$ENV{QUORATE_NOTIFY_FD} = fileno $socket
  if socket($socket, AF_UNIX, SOCK_DGRAM, 0) and connect($socket, pack_sockaddr_un($path));
exec { $ARGV[0] } @ARGV or die "quorate: cannot run $ARGV[0]: $!\\n"`;

/** All launchers follow this plan. @param args the arguments of the command `quorate` */
export function planLaunch(args: readonly string[], env: Environment, versions: Environment): LaunchPlan {
  const command = args[args[0] === 'etcd' ? 1 : 0] ?? '';
  const isPlain = plainCommands.includes(command);
  const isMember = command === '' || command.startsWith('-');
  const folders = env.NOTIFY_SOCKET && !isPlain ? (env.PATH?.split(delimiter) ?? []) : [];
  const perl = folders.map((folder) => join(folder, 'perl')).find(existsSync);
  const wrapper = perl === undefined ? [] : [perl, '-e', openNotifySocket, '--'];
  const own = env.QUORATE_NODE_OPTIONS?.split(/\s+/).filter(Boolean) ?? [];
  if (versions.bun !== undefined || versions.deno !== undefined) return { nodeOptions: [], variables: {}, wrapper };
  const has = (pattern: RegExp) => hasNodeOption(pattern, { env, execArgv: [] });
  // V8 divides this size among the generations, and crashes if both of them have a size too.
  const hasHeapSize = has(/--max[-_]heap[-_]size/);
  if (isPlain) {
    const isJob = command === 'backup' && args.includes('run');
    const needsLimit = isJob && hasLargeYoungGeneration() && !hasHeapSize && !has(/--max[-_]semi[-_]space[-_]size/);
    // The option only saves memory. That is not worth a relaunch that loses a descriptor, such as the lock of `flock`.
    const limitsJob = needsLimit && !mayLoseDescriptors();

    return { nodeOptions: [...(limitsJob ? [backupJobOption] : []), ...own], variables: {}, wrapper };
  }
  const givenBytes = givenLimitBytes(args, env);
  const containerBytes = containerLimitBytes();
  const memoryLimitBytes = Math.min(givenBytes, containerBytes);
  const isLimited = Number.isFinite(memoryLimitBytes);
  const { semiSpaceBytes } = memoryBudgetOf({ memoryLimitBytes, requestBytesMax: 0 });
  // Without this option, a signal can open the debugger before the first script runs.
  const closesDebugger = !has(debuggerOptions);
  const nodeOptions = [
    ...(hasHeapSize ? [] : [`--max-semi-space-size=${Math.max(1, semiSpaceBytes / mebibyte)}`]),
    ...(hasHeapSize || has(/--max[-_]old[-_]space[-_]size/)
      ? []
      : [`--max-old-space-size=${oldSpaceMebibytes(containerBytes)}`]),
    ...(isMember ? [collectionFloorOption] : []),
    ...(closesDebugger ? ['--disable-sigusr1'] : []),
    ...(isMember || isLimited ? [collectorOption] : []),
    ...(isLimited ? [guardOption] : []),
    ...own,
  ];
  // Each thread of V8's compiler would keep its own free memory.
  const variables: Record<string, string> = { MALLOC_ARENA_MAX: env.MALLOC_ARENA_MAX || '1' };
  // glibc keeps freed buffers for later ones, so that V8 cannot have their memory.
  if (Number.isFinite(givenBytes) || memoryLimitBytes <= 1024 * mebibyte)
    variables.MALLOC_MMAP_THRESHOLD_ = env.MALLOC_MMAP_THRESHOLD_ || '32768';
  return { nodeOptions, variables, wrapper };
}

/** On a machine or in a container with less memory, V8 keeps the young generation small anyway. */
function hasLargeYoungGeneration(): boolean {
  return Math.min(containerLimitBytes(), totalmem()) >= 1024 * mebibyte;
}

/**
 * V8 ends the process at this size, which it would derive from a mere reservation of cgroup v1. `--memory-limit` does
 * not lower it, because a member applies the writes of the others whatever its own limit is.
 */
function oldSpaceMebibytes(containerBytes: number): number {
  const { heapBytes } = memoryBudgetOf({ memoryLimitBytes: Math.min(containerBytes, totalmem()), requestBytesMax: 0 });
  return Math.max(oldSpaceMebibytesMin, Math.floor(heapBytes / mebibyte));
}

/** Finds `--memory-limit` without the code that reads and checks all settings, which takes long to load. */
function givenLimitBytes(args: readonly string[], env: Environment): number {
  const setting = (name: string, variable: string): string | undefined => {
    const index = args.findLastIndex((arg) => new RegExp(`^--?${name}(=|$)`).test(arg));
    return index < 0 ? env[variable] : (/=(.*)/s.exec(args[index] ?? '')?.[1] ?? args[index + 1]);
  };
  // A file replaces all other settings. A pipe can be read only once.
  const file = setting('config-file', 'ETCD_CONFIG_FILE');
  const source =
    file && attempt(() => (statSync(file).isFile() ? readFileSync(file, 'latin1').replaceAll('\0', '') : ''));
  const inFile = /^[^#\n]*?\bmemory-limit["']?\s*:\s*(?:[&!>|]\S*\s+)*["']?([^"',#}\n]*)/m.exec(source ?? '')?.[1];
  return readSize(((file ? inFile : setting('memory-limit', 'ETCD_MEMORY_LIMIT')) ?? '').trim()) || Infinity;
}
