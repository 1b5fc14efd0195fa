// Runs the member in a child process where Node.js cannot replace its own: before version 22.15, and on Windows.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { existsSync, readdirSync, statSync, writeSync } = require('node:fs');
const { constants } = require('node:os');
const { join } = require('node:path');
const { createInterface } = require('node:readline');

/** A terminal and systemd signal both processes. The child must get their signal first, or it would take that for a second one. */
const forwardDelayMs = 50;

/**
 * Runs a child process, forwards signals to it and its notifications to systemd, and ends as it ends.
 * @param {import('../src/launch-plan.ts').LaunchPlan} plan
 * @param {string} argv0
 * @param {string[]} args the arguments of Node.js
 */
exports.supervise = async ({ variables, wrapper }, argv0, args) => {
  const notify = wrapper.length === 0 ? undefined : await openNotifySocket(wrapper);
  const notifies = notify !== undefined;
  // The child inherits `--inspect`, and needs the port.
  if (process.features.inspector) require('node:inspector').close();
  const child = spawn(process.execPath, ['--require', join(__dirname, 'supervised.cjs'), ...args], {
    argv0,
    stdio: ['inherit', 'inherit', 'inherit', 'ipc', notifies ? 'pipe' : 'ignore'],
    env: {
      ...process.env,
      ...variables,
      QUORATE_LAUNCHER_PID: String(process.pid),
      ...(notifies && { QUORATE_NOTIFY_FD: '4' }),
    },
  });
  // A pipe may join messages, and systemd reads only the first status of a message. So each line becomes a message.
  const input = /** @type {import('node:stream').Readable} */ (child.stdio[4]);
  if (notifies) createInterface({ input }).on('line', notify);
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

// Without a socket the script sends nothing, because Node.js aborts when it receives another kind of file.
const sendSocket = `
if (process.env.QUORATE_NOTIFY_FD === undefined) process.exit();
const descriptor = Number(process.env.QUORATE_NOTIFY_FD);
const handle = new (process.binding('pipe_wrap').Pipe)(0);
handle.open(descriptor);
process.send('socket', handle);
process.send(fs.fstatSync(descriptor).ino);
process.on('disconnect', () => process.exit());`;

/**
 * Returns a function that sends a message to systemd, which accepts it only from this process. Another process opens the socket and sends
 * it here. Node.js has no class for a datagram socket of Unix, but keeps it open as long as the channel, so its inode identifies it.
 * Where this fails, the server runs `systemd-notify`.
 * @param {readonly string[]} wrapper
 */
async function openNotifySocket([perl, ...script]) {
  const folder = '/proc/self/fd';
  if (!existsSync(folder)) return undefined;
  const sender = spawn(perl, [...script, process.execPath, '--eval', sendSocket], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  const [inode] = await Promise.race([once(sender, 'message'), once(sender, 'disconnect')]);
  const descriptor = readdirSync(folder).find((name) => {
    const file = statSync(join(folder, name), { throwIfNoEntry: false });
    return file?.isSocket() && file.ino === inode;
  });
  if (descriptor === undefined) return void sender.kill();
  return (/** @type {string} */ line) => {
    if (!sender.connected) return;
    try {
      writeSync(Number(descriptor), line);
    } catch (error) {
      console.error(`quorate: failed to notify systemd: ${/** @type {Error} */ (error).message}`);
    }
    // This message is the last one.
    if (line === 'READY=1') sender.kill();
  };
}
