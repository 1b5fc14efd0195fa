import { openCacheFolder } from './compile-cache.ts';
import { loadCompiled } from './load-compiled.ts';
import type * as tool from './run-tool.ts';

/**
 * Each of these commands has compiled code of its own, and the others share theirs. The code that another command has
 * saved would lack functions, and would have many that only take time to load.
 */
const frequentCommands = ['get', 'put', 'del', 'txn', 'lease', 'member', 'endpoint', 'snapshot', 'hashkv', 'doctor'];
/** These commands print a text, and compile none of the code that the other commands share. */
const helpCommands = ['help', 'options', 'version', 'completion', '__complete'];

/** Runs the bundle of run-tool.ts with the compiled code of an earlier run. */
export function loadTool(path: string, digest: string): void {
  const [name = '', ...args] = process.argv.slice(2);
  const isHelp =
    args.length === 0 || helpCommands.includes(args[0] ?? '') || args.includes('--help') || args.includes('-h');
  // A signal usually ends `watch`, which then saves nothing. It needs mostly the same code as `get`.
  const words = args.map((word) => (word === 'watch' ? 'get' : word));
  const command = isHelp ? 'help' : (words.find((word) => frequentCommands.includes(word)) ?? 'other');
  const tag = `${name.endsWith('utl') ? 'utl' : 'ctl'}-${command}-${digest}`;
  const { exports, saveCode } = loadCompiled({ path, tag, cacheFolder: openCacheFolder() });
  // A command that has failed has not compiled all that it needs.
  process.once('exit', (code) => code === 0 && saveCode());
  void (exports as typeof tool).runOwnTool();
}
