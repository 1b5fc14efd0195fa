import { type Outcome, runProgram } from '../../command-line/testing/run-program.ts';
import { runUtl } from '../main.ts';

/** Runs `etcdutl` in this process, with these environment variables. */
export function utlWith(env: Readonly<Record<string, string>>, ...args: readonly string[]): Promise<Outcome> {
  return runProgram((program) => runUtl('etcdutl', args, program), { env });
}

export const utl = (...args: readonly string[]): Promise<Outcome> => utlWith({}, ...args);
