import { connect } from '@quorate/client';
import { Etcd3, type Isolation } from 'etcd3';

/** The operations that all client libraries have. */
export interface LoadedClient {
  readonly put: (key: string, value: string) => Promise<unknown>;
  readonly get: (key: string) => Promise<unknown>;
  /** Puts a key in a transaction whose condition always holds. */
  readonly txn: (key: string, value: string) => Promise<unknown>;
  /** Moves a unit between two accounts, and tries again after each conflict. */
  readonly transfer: (from: string, to: string) => Promise<unknown>;
  /** Resolves when the server has created the watch. */
  readonly watch: (key: string, onEvent: () => void) => Promise<unknown>;
  /** Reads the history of a prefix from the beginning, until it has seen this number of puts. */
  readonly events: (prefix: string, count: number) => Promise<void>;
  readonly close: () => unknown;
}

function openQuorate(endpoint: string): LoadedClient {
  const client = connect(endpoint);
  return {
    put: (key, value) => client.put(key, value),
    get: (key) => client.get(key),
    txn: (key, value) =>
      client
        .transaction()
        .if({ selector: key, field: 'version', operator: '>', operand: -1 })
        .do({ kind: 'put', key, value, settings: {} })
        .commit(),
    transfer: (from, to) =>
      client.atomically(async (tx) => {
        const [source, target] = await Promise.all([tx.get(from), tx.get(to)]);
        tx.put(from, String(Number(source?.value ?? 0) - 1));
        tx.put(to, String(Number(target?.value ?? 0) + 1));
      }),
    watch: (key, onEvent) => {
      const watch = client.watch(key);
      void watch.forEach(onEvent);
      return watch.created;
    },
    events: async (prefix, count) => {
      let seen = 0;
      for await (const event of client.watch({ prefix }, { fromRevision: 1 })) {
        if (event.type === 'put' && event.current.value.length > 0 && ++seen === count) return;
      }
    },
    close: () => client.close(),
  };
}

/** This isolation has the promises of `atomically`. The package declares it in a `const enum`, which has no value. */
const serializable: Isolation.Serializable = 1;

function openEtcd3(endpoint: string): LoadedClient {
  const client = new Etcd3({ hosts: endpoint });
  return {
    put: (key, value) => client.put(key).value(value).exec(),
    get: (key) => client.get(key).string(),
    txn: (key, value) => client.if(key, 'Version', '>', -1).then(client.put(key).value(value)).commit(),
    transfer: (from, to) =>
      client.stm({ retries: Number.POSITIVE_INFINITY, isolation: serializable }).transact(async (tx) => {
        const [source, target] = await Promise.all([tx.get(from).number(), tx.get(to).number()]);
        await Promise.all([tx.put(from).value((source ?? 0) - 1), tx.put(to).value((target ?? 0) + 1)]);
      }),
    watch: async (key, onEvent) => (await client.watch().key(key).create()).on('put', onEvent),
    events: async (prefix, count) => {
      const watcher = await client.watch().prefix(prefix).startRevision('1').create();
      let seen = 0;
      await new Promise<void>((resolve) => {
        watcher.on('put', ({ value }) => {
          if (value.toString().length > 0 && ++seen === count) resolve();
        });
      });
      await watcher.cancel();
    },
    close: () => client.close(),
  };
}

export const libraries = { quorate: openQuorate, etcd3: openEtcd3 } as const;
export type LibraryName = keyof typeof libraries;
