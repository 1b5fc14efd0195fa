import type { Any } from '../random-schemas.ts';

export interface Edit {
  readonly name: string;
  readonly schema: Any;
  readonly stored: unknown;
  readonly change: (value: Any) => unknown;
  /** The value that must be stored. Without it, only a refusal is right. */
  readonly expected?: unknown;
  /** The reason why the client refuses the edit, although it has an expected value. */
  readonly refusal?: string;
  /** This value is right too. It only leaves out a default that the expected value spells out. */
  readonly shorter?: unknown;
}

type Row = [name: string, change: Edit['change'], expected?: unknown, refusal?: string];
export const rows = (schema: Any, stored: unknown, ...all: Row[]): Edit[] =>
  all.map(([name, change, expected, refusal]) => ({
    name,
    schema,
    stored,
    change,
    expected,
    ...(refusal && { refusal }),
  }));
