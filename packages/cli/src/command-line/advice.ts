import { adviceFor } from '@quorate/base';
import type { Explanation } from 'quorate/config';
import type { Program } from './command.ts';
import { tellPerson } from './tell-person.ts';

/** Node.js writes `ENOENT: no such file or directory, open 'a.db'`. */
const nodeFileError = /\bE[A-Z]+: ([^,]+), (\w+)(?: '([^']*)')?(?: -> '([^']*)')?/;

/** Tells a person what is wrong and, if the error is a usual one, what to do. */
export function explainError(
  program: Pick<Program, 'stderr'>,
  message: string,
  explanation: Explanation = {},
  title = 'Error',
): void {
  const problem =
    explanation.problem ??
    message.replace(nodeFileError, (_, reason, call, path, target) => `${target ?? path ?? call}: ${reason}`);
  tellPerson(program, `${title}: ${problem}`, explanation.advice ?? adviceFor(explanation.reason));
}
