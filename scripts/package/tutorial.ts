// Runs the commands of the tutorial in one shell, as if a reader had pasted them all at once, and compares what they
// print with the page. Only the addresses and the path of the clone are replaced.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@quorate/harness';
import { root } from '../checkout.ts';
import { quietNpm } from './commands.ts';
import { withClonePath } from './readmes.ts';

const timeoutMs = 240_000;
const endOfBlock = '--- end of block ---';

/** Ends the shell when a command fails. `wait` only reports the signal that has stopped a process. */
const stopOnError = `trap '[[ $BASH_COMMAND == wait* ]] || { echo "failed: $BASH_COMMAND" >&2; exit 1; }' ERR`;

/** @param shown the output on the page, in which `…` stands for any text within a line */
const patternOf = (shown: string) =>
  new RegExp(`^${shown.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.+')}$`);

/** Runs the blocks `sh` of a page. A block `text` directly after one has its standard output. */
export async function runPage(page: string, cwd: string, variables: NodeJS.ProcessEnv = {}) {
  const blocks = [...page.matchAll(/^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?/gms)];
  if (blocks.length === 0) throw new Error('the page has no commands');
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(ETCD|FORCE_COLOR$|npm_config_(local_)?prefix$)/.test(name),
  );
  // The shell leads a process group of its own, so that one signal also ends the members that it has left behind.
  const shell = spawn('bash', [], { cwd, env: { ...Object.fromEntries(inherited), ...variables }, detached: true });
  const killAll = () => {
    try {
      if (shell.pid !== undefined) process.kill(-shell.pid, 'SIGKILL');
    } catch {
      // All processes have ended.
    }
  };
  const timer = setTimeout(killAll, timeoutMs);
  let [stdout, stderr] = ['', ''];
  shell.stdout.setEncoding('utf8').on('data', (text) => (stdout += text));
  shell.stderr.setEncoding('utf8').on('data', (text) => (stderr += text));
  shell.on('exit', killAll);
  shell.stdin.end([stopOnError, ...blocks.map(([, commands]) => `${commands}echo '${endOfBlock}'`), ''].join('\n'));
  await once(shell, 'close').finally(() => clearTimeout(timer));
  const outputs = stdout.split(`${endOfBlock}\n`);
  for (const [i, [, commands, shown]] of blocks.entries()) {
    const hasEnded = i < outputs.length - 1;
    if (hasEnded && (shown === undefined || patternOf(shown).test(outputs[i] ?? ''))) continue;
    const problem = hasEnded ? `should print:\n${shown}` : 'have failed or timed out.\n';
    throw new Error(`These commands:\n${commands}${problem}They printed:\n${outputs[i]}Standard error:\n${stderr}`);
  }
}

/** @param parent a folder outside any project */
export async function tryTutorial(parent: string) {
  if (process.platform !== 'linux') return console.log('skipped: the tutorial needs the loopback addresses of Linux');
  const text = readFileSync(join(root, 'docs', 'tutorial.md'), 'utf8');
  const host = `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`;
  const [client = '', peer] = (await freePorts(2)).map((port) => `http://${host}:${port}`);
  const flags = `--listen-client-urls=${client} --advertise-client-urls=${client} --listen-peer-urls=${peer}`;
  if (!/^quorate >/m.test(text)) throw new Error('the tutorial no longer starts a member without flags');
  const page = withClonePath(text)
    .replaceAll('127.0.0.1', host)
    .replace(/^quorate >/gm, `quorate ${flags} >`);
  const folder = join(parent, 'tutorial');
  mkdirSync(folder);
  await runPage(page, folder, { ...quietNpm, ETCDCTL_ENDPOINTS: client.replace('http://', '') });
  if (readdirSync(folder).length > 0) throw new Error(`the tutorial has left files in ${folder}`);
}
