import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { silentLogger } from '@quorate/base';
import { freePorts, scratchDir } from '@quorate/harness';
import { type Replica, type ReplicaError, type ReplicaOptions, type Role, startReplica } from '../../index.ts';

/** Appends each command to a list, and returns the length of the list. */
export class ListMachine {
  items: unknown[] = [];

  apply(command: unknown): unknown {
    return this.items.push(command);
  }

  snapshot(): unknown {
    return this.items.values();
  }

  async restore(records: unknown): Promise<void> {
    this.items = [];
    for await (const item of records as AsyncIterable<unknown>) this.items.push(item);
  }
}

export interface ListNode extends Replica {
  list(): Promise<unknown[]>;
  readonly failure: Promise<ReplicaError>;
}

/** Prepares the nodes 1 to `size` of a cluster with real sockets and files, and a URL for one more. */
export async function listCluster(t: TestContext, size: number, common: Partial<ReplicaOptions> = {}) {
  const root = scratchDir('replica');
  const urls = (await freePorts(size + 1)).map((port) => `127.0.0.1:${port}`);
  const peers = Object.fromEntries(urls.slice(0, size).map((url, i) => [i + 1, url]));
  const started: Replica[] = [];
  const stopAll = () => Promise.all(started.splice(0).map((node) => node.stop()));
  t.after(stopAll);
  const pathOf = (name: number | string) => join(root, String(name));
  const start = async (id: number | string, options: Partial<ReplicaOptions> = {}): Promise<ListNode> => {
    const machine = new ListMachine();
    let onFatal = (_: ReplicaError) => {};
    const failure = new Promise<ReplicaError>((resolve) => {
      onFatal = resolve;
    });
    const defaults = { id, peers, dataDir: pathOf(id), machine, electionMs: 300, logger: silentLogger, onFatal };
    const node = await startReplica({ ...defaults, ...common, ...options });
    started.push(node);
    return Object.assign(node, { failure, list: () => node.read(() => [...machine.items]) });
  };
  const startThree = () => Promise.all([start(1), start(2), start(3)]);
  return { peers, spareUrl: urls[size] as string, pathOf, start, startThree, stopAll };
}

export const hasRole = (node: Replica, wanted: Role): Promise<void> =>
  new Promise((resolve) => void node.on('role', ({ role }) => role === wanted && resolve()));
