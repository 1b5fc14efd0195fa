// Runs the member in a child process on Windows, where Node.js cannot replace its own process.
const { spawn } = require('node:child_process');
const { constants } = require('node:os');
const { join } = require('node:path');

/** A terminal signals both processes. The child must get that signal first, or it would take that for a second one. */
const forwardDelayMs = 50;

/**
 * Runs a child process, forwards signals to it, and ends as it ends.
 * @param {import('../src/launch-plan.ts').LaunchPlan} plan
 * @param {string} argv0
 * @param {string[]} args the arguments of Node.js
 */
exports.supervise = ({ variables }, argv0, args) => {
  // The child inherits `--inspect`, and needs the port.
  if (process.features.inspector) require('node:inspector').close();
  const child = spawn(process.execPath, ['--require', join(__dirname, 'supervised.cjs'), ...args], {
    argv0,
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, ...variables },
  });
  // A message fails only if the child has ended.
  for (const signal of ['SIGINT', 'SIGTERM', ...(process.listenerCount('SIGHUP') > 0 ? ['SIGHUP'] : [])])
    process.on(signal, () => setTimeout(() => child.send(signal, () => {}), forwardDelayMs));
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code ?? 1);
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
    // Process 1 survives its own signal.
    if (process.pid === 1 && (signal === 'SIGINT' || signal === 'SIGTERM')) process.exit(0);
    process.exit(128 + constants.signals[signal]);
  });
};
