import { isReadByPerson } from '../shell-session.ts';
import type { Program } from './command.ts';

/** The exit code of a program that a shell reports as ended by SIGPIPE, as after `quorate ctl get … | head -1`. */
const brokenPipeCode = 141;

/** Returns this process for a command. Its outputs count as terminals only if a person reads them. */
export function ownProgram(): Program {
  const { stderr, env } = process;
  keepTerminalForPerson(stderr);
  // A message that nobody can read must not end the process.
  stderr.on('error', () => {});
  let output: ReturnType<typeof openOutput> | undefined;
  const opened = () => (output ??= openOutput());
  return {
    // Node.js opens a stream at its first use. That takes time, and changes a pipe that the log of a member writes to.
    get stdin() {
      return process.stdin;
    },
    get stdout() {
      return opened().stdout;
    },
    get hasTerminal() {
      return opened().hasTerminal;
    },
    stderr,
    env,
    exit: (code) => process.exit(code),
    setCrashCode(code) {
      process.once('uncaughtException', (error) => {
        stderr.write(`Error: ${error.message}\n`);
        process.exit(code);
      });
    },
  };
}

function openOutput() {
  const { stdout } = process;
  stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(brokenPipeCode);
    process.stderr.write(`Error: cannot write the output: ${error.message}\n`);
    // Code 1 is the result of `diff` for a difference.
    process.exit(2);
  });
  const hasTerminal = stdout.isTTY === true;
  keepTerminalForPerson(stdout);
  return { stdout, hasTerminal };
}

function keepTerminalForPerson(stream: NodeJS.WriteStream): void {
  if (stream.isTTY && !isReadByPerson(stream)) Object.defineProperty(stream, 'isTTY', { value: false });
}
