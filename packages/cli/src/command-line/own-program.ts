import { isReadByPerson } from '../shell-session.ts';
import type { Program } from './command.ts';

/** The exit code of a program that a shell reports as ended by SIGPIPE, as after `quorate ctl get … | head -1`. */
const brokenPipeCode = 141;

/** Returns this process for a command. Its outputs count as terminals only if a person reads them. */
export function ownProgram(): Program {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(brokenPipeCode);
    process.stderr.write(`Error: cannot write the output: ${error.message}\n`);
    // Code 1 is the result of `diff` for a difference.
    process.exit(2);
  });
  const hasTerminal = process.stdout.isTTY === true;
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.isTTY && !isReadByPerson(stream)) Object.defineProperty(stream, 'isTTY', { value: false });
  }
  const { stdout, stderr, env } = process;
  return {
    // Node.js opens the input at its first use, which takes time.
    get stdin() {
      return process.stdin;
    },
    stdout,
    stderr,
    env,
    hasTerminal,
    setCrashCode(code) {
      process.once('uncaughtException', (error) => {
        stderr.write(`Error: ${error.message}\n`);
        process.exit(code);
      });
    },
  };
}
