import { Readable, Writable } from 'node:stream';
import type { Program } from '../command.ts';

/** What a command has printed, and its exit code. */
export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ProgramOptions {
  readonly input?: string | Uint8Array;
  /** Both outputs belong to a terminal. */
  readonly isTerminal?: boolean;
  /** The input comes from a keyboard. */
  readonly isTyped?: boolean;
  readonly env?: Readonly<Record<string, string>>;
  /** Receives what the command prints to either stream, while it runs. */
  readonly onOutput?: (text: string) => void;
}

const chunkBytes = 4_099;

/** Delivers the input in parts, as a pipe does. */
async function* chunksOf(input: Buffer): AsyncGenerator<Buffer> {
  for (let start = 0; start < input.length; start += chunkBytes) yield input.subarray(start, start + chunkBytes);
}

/** Runs a command in this process, with streams of its own. */
export async function runProgram(
  run: (program: Program) => Promise<number>,
  { input = '', isTerminal = false, isTyped = false, env = {}, onOutput }: ProgramOptions = {},
): Promise<Outcome> {
  const texts = { stdout: '', stderr: '' };
  const collect = (name: keyof typeof texts): Program['stdout'] => {
    const stream = new Writable({
      write(chunk, _encoding, done) {
        texts[name] += String(chunk);
        onOutput?.(String(chunk));
        done();
      },
    });
    return Object.assign(stream, { isTTY: isTerminal });
  };
  const stdin = Object.assign(Readable.from(chunksOf(Buffer.from(input)), { objectMode: false }), { isTTY: isTyped });
  const code = await run({
    stdin,
    stdout: collect('stdout'),
    stderr: collect('stderr'),
    env: { ...env },
    hasTerminal: isTerminal,
  });
  return { code, ...texts };
}
