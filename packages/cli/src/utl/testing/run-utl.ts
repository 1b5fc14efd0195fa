import { type Outcome, runProgram } from '../../command-line/testing/run-program.ts';
import { runUtl } from '../main.ts';

const loadCtl = async () => (await import('../../ctl/main.ts')).tree;

/** Runs `etcdutl` in this process, with these environment variables. */
export function utlWith(env: Readonly<Record<string, string>>, ...args: readonly string[]): Promise<Outcome> {
  return runProgram((program) => runUtl('etcdutl', args, program, loadCtl), { env });
}

export const utl = (...args: readonly string[]): Promise<Outcome> => utlWith({}, ...args);
