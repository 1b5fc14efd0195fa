/** Kills a mutant and the processes that its tests have started. Windows has no process groups. */
export function killGroup(pid: number) {
  try {
    process.kill(process.platform === 'win32' ? pid : -pid, 'SIGKILL');
  } catch {
    // All processes have ended already.
  }
}
