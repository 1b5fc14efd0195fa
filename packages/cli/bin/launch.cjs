// Starts a command as src/launch-plan.ts plans it. Yarn and Windows need a script for Node.js, and pnpm needs a file for
// each command, because it hides the name under which the command was called.
require('./check-node.cjs');
const { existsSync } = require('node:fs');
const { basename, join } = require('node:path');

const bundle = join(__dirname, existsSync(join(__dirname, '../main.js')) ? '..' : '../../../.build/bundle');
const isTool = (/** @type {string[]} */ [command]) => /^(etcd)?[cu]tl$/.test(command ?? '');
const mainOf = (/** @type {string[]} */ args) => join(bundle, isTool(args) ? 'ctl.cjs' : 'main.js');

/** @returns {typeof import('../src/launch-plan.ts') & typeof import('../src/relaunch.ts') & typeof import('../src/signal-policy.ts')} */
function loadPlanner() {
  const path = join(bundle, 'launch-plan.cjs');
  if (existsSync(path)) return require(path);
  console.error('quorate: not built yet; run `npm run build` first');
  process.exit(1);
}

/** @param {string} name the command, unless a link with the name of a program of etcd leads to it */
exports.launch = (name) => {
  const program = [name, basename(process.argv[1])].find((one) => /^etcd(ctl|utl)?$/.test(one));
  if (program !== undefined) process.argv.splice(2, 0, program);
  const args = process.argv.slice(2);
  if (isTool(args) && !process.env.QUORATE_NODE_OPTIONS) return require(mainOf(args));
  const { planLaunch, canRelaunch, relaunch, ignoreSignals } = loadPlanner();
  ignoreSignals();
  const plan = planLaunch(
    args,
    { ...process.env, NODE_OPTIONS: [process.env.NODE_OPTIONS, ...process.execArgv].join(' ') },
    process.versions,
  );
  if (plan.nodeOptions.length === 0 || !canRelaunch(args))
    return import(require('node:url').pathToFileURL(mainOf(args)).href);
  const argv0 = args[0] === 'etcd' ? 'etcd' : process.execPath;
  const words = [...plan.nodeOptions, ...process.execArgv, mainOf(args), ...args];
  relaunch(plan, argv0, words);
  return require('./supervise.cjs').supervise(plan, argv0, words);
};

// The shell script `quorate` runs this file, and then the commands that it prints.
if (require.main === module) {
  const args = process.argv.slice(2);
  const env = { ...process.env, NODE_OPTIONS: process.env.QUORATE_GIVEN_OPTIONS };
  const { nodeOptions, variables, wrapper } = loadPlanner().planLaunch(args, env, process.versions);
  const quote = (/** @type {string} */ word) => `'${word.replaceAll("'", "'\\''")}'`;
  const commandOf = (/** @type {string[]} */ ...start) =>
    `${[...start, ...nodeOptions, mainOf(args)].map(quote).join(' ')} "$@"`;
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${quote(value)}`);
  // `pgrep -x` of BusyBox compares the first argument. dash has no `exec -a`.
  if (args[0] === 'etcd' && wrapper.length === 0)
    lines.push(`(exec -a true true) 2>/dev/null && exec -a etcd ${commandOf(process.execPath)}`);
  require('node:fs').writeSync(
    1,
    [...lines, `exec ${commandOf(...wrapper, process.env.QUORATE_NODE ?? 'node')}`].join('\n'),
  );
}
