// Starts Node.js again with other options: in the same process from version 22.15 on, and in a child process before that and on Windows.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { existsSync, readdirSync, statSync, writeSync } = require('node:fs');
const { constants } = require('node:os');
const { delimiter, join } = require('node:path');
const { createInterface } = require('node:readline');

const notifyScript = join(__dirname, 'notify-socket.pl');
/** A terminal and systemd signal both processes. The child must get their signal first, or it would take that for a second one. */
const forwardDelayMs = 50;

/**
 * @param {string[]} args the arguments of Node.js
 * @param {string} name the first word of the new command line
 */
exports.restart = async (args, name = process.execPath) => {
  const perl = process.env.NOTIFY_SOCKET ? findProgram('perl') : undefined;
  const { execve } = /** @type {{ execve?: (file: string, args: string[], env: object) => never }} */ (process);
  if (execve !== undefined && process.platform !== 'win32') {
    const start = perl === undefined ? [name] : [perl, notifyScript, process.execPath];
    execve(perl ?? process.execPath, [...start, ...args], process.env);
  } else supervise(args, name, perl === undefined ? undefined : await openNotifySocket(perl));
};

/** @param {string} name */
function findProgram(name) {
  return process.env.PATH?.split(delimiter)
    .map((folder) => join(folder, name))
    .find(existsSync);
}

/**
 * Runs a child process, forwards signals to it and its notifications to systemd, and ends as it ends.
 * @param {string[]} args
 * @param {string} argv0
 * @param {((line: string) => void) | undefined} notify
 */
function supervise(args, argv0, notify) {
  const notifies = notify !== undefined;
  // The child inherits `--inspect`, and needs the port.
  if (process.features.inspector) require('node:inspector').close();
  const child = spawn(process.execPath, ['--require', join(__dirname, 'supervised.cjs'), ...args], {
    argv0,
    stdio: ['inherit', 'inherit', 'inherit', 'ipc', notifies ? 'pipe' : 'ignore'],
    env: { ...process.env, QUORATE_LAUNCHER_PID: String(process.pid), ...(notifies && { QUORATE_NOTIFY_FD: '4' }) },
  });
  // A pipe may join messages, and systemd reads only the first status of a message. So each line becomes a message.
  const input = /** @type {import('node:stream').Readable} */ (child.stdio[4]);
  if (notifies) createInterface({ input }).on('line', notify);
  // A message fails only if the child has ended.
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, () => setTimeout(() => child.send(signal, () => {}), forwardDelayMs));
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code ?? 1);
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
    // Process 1 survives its own signal.
    if (process.pid === 1 && (signal === 'SIGINT' || signal === 'SIGTERM')) process.exit(0);
    process.exit(128 + constants.signals[signal]);
  });
}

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
 * @param {string} perl
 */
async function openNotifySocket(perl) {
  const folder = '/proc/self/fd';
  if (!existsSync(folder)) return undefined;
  const sender = spawn(perl, [notifyScript, process.execPath, '--eval', sendSocket], {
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
