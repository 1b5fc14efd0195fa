import type { Any } from '../random-schemas.ts';

export interface Edit {
  readonly name: string;
  readonly schema: Any;
  readonly stored: unknown;
  readonly change: (value: Any) => unknown;
  /** The value that must be stored. Without it, the update must throw. */
  readonly expected?: unknown;
}

type Row = [name: string, change: Edit['change'], expected?: unknown];
export const rows = (schema: Any, stored: unknown, ...all: Row[]): Edit[] =>
  all.map(([name, change, expected]) => ({
    name,
    schema,
    stored,
    change,
    expected,
  }));
