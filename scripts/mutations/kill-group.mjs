/**
 * Kills a mutant and the processes that its tests have started. Windows has no process groups.
 * @param {number} pid
 */
export function killGroup(pid) {
  try {
    process.kill(process.platform === 'win32' ? pid : -pid, 'SIGKILL');
  } catch {
    // All processes have ended already.
  }
}
