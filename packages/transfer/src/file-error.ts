import type { FileKind } from './record.ts';

/** A file cannot be imported. The message has the line and the cause. */
export class FileError extends Error {
  /** The file is ambiguous, and may be read if the user chooses this kind. */
  suggestedKind: FileKind | undefined;

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`);
  }

  suggest(kind: keyof typeof conditions): this {
    this.suggestedKind = kind;
    this.message += `; if ${conditions[kind]}, choose the kind "${kind}"`;
    return this;
  }
}

const conditions = {
  tree: 'the names in the file are the keys',
  etcdctl: 'the values are empty',
  consul: 'you do not need them',
};

const quotedCharactersMax = 100;

/** Quotes a name for a message. */
export function quoted(name: string): string {
  return JSON.stringify(name.length > quotedCharactersMax ? `${name.slice(0, quotedCharactersMax)}…` : name);
}
