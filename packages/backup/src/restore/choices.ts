import { CodedError } from '@quorate/base';
import type { Moment } from './contract.ts';

/** One way to go on after a restore has stopped. */
export interface Choice {
  /** These fields replace those of the moment that the caller has asked for. */
  readonly change: Moment;
  /** Says what the restore then contains. */
  readonly effect: string;
}

/** The data of the error `backup/choice`. */
export interface Question {
  readonly problem: string;
  readonly choices: readonly Choice[];
}

/** Returns the error of a restore that would have to guess. A command prints the choices with its own flags. */
export function mustChoose(problem: string, choices: readonly Choice[]): CodedError<'backup/choice', Question> {
  const lines = choices.map(({ effect }) => `\n  ${effect}`);
  return new CodedError('backup/choice', `${problem}:${lines.join('')}`, { data: { problem, choices } });
}
