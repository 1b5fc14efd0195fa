// The types of Node.js 20 lack `node:sqlite`. This file declares the part that the example and its check use.
declare module 'node:sqlite' {
  type Value = null | number | bigint | string | Uint8Array;
  type Row = Record<string, Value>;

  interface StatementSync {
    run(...parameters: Value[]): { lastInsertRowid: number | bigint };
    get(...parameters: Value[]): Row | undefined;
    all(...parameters: Value[]): Row[];
    iterate(...parameters: Value[]): IterableIterator<Row>;
  }

  export class DatabaseSync {
    constructor(path: string, options?: { readOnly?: boolean });
    exec(sql: string): void;
    prepare(sql: string): StatementSync;
    close(): void;
  }
}
