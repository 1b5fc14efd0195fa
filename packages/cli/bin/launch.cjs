// Starts the commands that package managers install, as the shell script `quorate` does. Yarn and Windows need a script for Node.js, and
// pnpm needs a file for each command, because it hides the name under which the command was called.
const { existsSync, readFileSync } = require('node:fs');
const { basename, join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { plainCommands, serverOptions } = require('./v8-options.cjs');

const tools = ['etcdctl', 'etcdutl'];
const bundle = join(__dirname, existsSync(join(__dirname, '../main.js')) ? '..' : '../dist/bundle');

/** @param {string} name the command, unless a link with the name of a program of etcd leads to it */
exports.launch = (name) => {
  const program = [name, basename(process.argv[1])].find((one) => one === 'etcd' || tools.includes(one));
  if (program !== undefined) process.argv.splice(2, 0, program);
  const args = process.argv.slice(2);
  const isCtl = args[0] === 'ctl' || args[0] === 'etcdctl';
  const main = join(bundle, isCtl ? 'ctl.cjs' : 'main.js');
  const isEtcd = args[0] === 'etcd';
  const command = isEtcd ? args[1] : args[0];
  const options = process.env.QUORATE_NODE_OPTIONS || (plainCommands.includes(command) ? '' : serverOptions.join(' '));
  if (options !== '') process.env.MALLOC_ARENA_MAX ??= '1';
  if (options !== '' && hasSmallMemoryLimit(args)) process.env.MALLOC_MMAP_THRESHOLD_ ??= '32768';
  // V8 reads its options only when a process starts.
  if (options !== '' && canRestart(args))
    require('./restart.cjs').restart(
      [...options.split(/\s+/).filter(Boolean), ...process.execArgv, main, ...args],
      isEtcd ? 'etcd' : undefined,
    );
  else if (isCtl) require(main);
  else import(pathToFileURL(main).href);
};

/** The shell script explains why the allocator must know. @param {string[]} args */
function hasSmallMemoryLimit(args) {
  if (process.env.ETCD_MEMORY_LIMIT || args.some((arg) => arg.includes('-memory-limit'))) return true;
  const hidden = /^hierarchical_memory_limit (\d+)/m.exec(readOrEmpty('/sys/fs/cgroup/memory/memory.stat'))?.[1];
  const limits = [hidden];
  for (const [, v1, group] of readOrEmpty('/proc/self/cgroup').matchAll(/^\d+:(memory)?:(.*)$/gm)) {
    for (const names = group.split('/'); names.length > 0; names.pop())
      limits.push(readOrEmpty(join('/sys/fs/cgroup', v1 ?? '', ...names, v1 ? 'memory.limit_in_bytes' : 'memory.max')));
  }
  return limits.map(Number).some((bytes) => bytes > 0 && bytes <= 2 ** 30);
}

/** @param {string} path */
function readOrEmpty(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** Other runtimes have other options, and Node.js does not pass inherited files on. @param {string[]} args */
function canRestart(args) {
  const { bun, deno } = process.versions;
  return bun === undefined && deno === undefined && !args.some((arg) => /\/(dev|proc\/self)\/fd\//.test(arg));
}
