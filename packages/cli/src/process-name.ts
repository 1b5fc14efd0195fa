import { writeFileSync } from 'node:fs';
import { basename } from 'node:path';

/**
 * The launchers put this word before the arguments when they are started under this name. A variable would also reach
 * the programs that this process starts.
 */
export const etcdName = 'etcd';

/**
 * Shows this process as `etcd` with these arguments. Start scripts and monitors search for that name: `pgrep -x` reads
 * the command name of the process, `pgrep -f` reads its command line, and `pidof` and `ps` read both.
 */
export function showAsEtcd(args: readonly string[]): void {
  // On Windows the title belongs to the console.
  if (process.platform === 'win32') return;
  // The debug pages show this array.
  if (process.argv[2] === etcdName) process.argv.splice(2, 1);
  // A title joins all arguments into one, so it is only for a launcher that could not choose the first argument.
  if (basename(process.argv0) !== etcdName) process.title = titleOf(args);
  // Linux takes the first 15 bytes of the title as the command name. The right name matters more than the flags.
  if (process.platform === 'linux' && !setCommandName(etcdName)) process.title = etcdName;
}

/**
 * A title counts as one argument, and `pidof` compares the text after its last slash. Without a final space,
 * `pidof app` would find a member whose last flag is `--data-dir=/srv/app`.
 */
const titleOf = (args: readonly string[]): string => [etcdName, ...args].join(' ').replace(/\/[^/ :]+$/, '$& ');

/** @returns false if `/proc` is missing or read-only */
function setCommandName(name: string): boolean {
  try {
    // A process that has file capabilities may write this file, but not /proc/self/comm.
    writeFileSync('/proc/thread-self/comm', name, { flag: 'r+' });
    return true;
  } catch {
    return false;
  }
}
