// The child process of supervise.cjs loads this file first. It receives the signals of its parent, and does not outlive it.
function followParent() {
  const handled = new Set();
  let forwarded = 0;
  process.on('newListener', (event) => handled.add(event));
  process.on('message', (/** @type {NodeJS.Signals} */ signal) => {
    // This signal is only logged.
    if (signal === 'SIGHUP') return void process.emit(signal, signal);
    forwarded += 1;
    if (process.emit(signal, signal)) return;
    // The command removes its handlers when it begins to stop. This process has then received the first signal itself.
    if (forwarded > 1 || !handled.has(signal)) process.kill(process.pid, signal);
  });
  process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
  process.channel?.unref();
}

if (require('node:worker_threads').isMainThread) followParent();
