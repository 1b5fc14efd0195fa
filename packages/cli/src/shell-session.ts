import { readFileSync } from 'node:fs';

/**
 * Tells whether a person sees what this process prints to a stream. Programs read output through a terminal too:
 * `docker run --tty`, and tests that wait for lines. They start this process as the leader of its session, which is the
 * shell otherwise.
 */
export function isReadByPerson(stream: { readonly isTTY?: boolean }): boolean {
  if (stream.isTTY !== true) return false;
  try {
    return !isSessionLeader(readFileSync('/proc/self/stat', 'latin1'));
  } catch {
    return true; // Only Linux tells it.
  }
}

/**
 * @param stat the text of /proc/PID/stat (proc_pid_stat(5)): the id, the name in parentheses, the state, the parent,
 * the group, the session
 */
export function isSessionLeader(stat: string): boolean {
  const [, , , session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return session === stat.slice(0, stat.indexOf(' '));
}
