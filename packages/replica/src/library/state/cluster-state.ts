import type { CommandKey } from '../format/entries.ts';
import { type Item, jsonItem, parseJson } from '../format/items.ts';
import { resultFromItem, resultToItem, type StoredResult } from '../format/values.ts';
import { ClientSessions } from './client-sessions.ts';
import { type Member, Membership } from './membership.ts';
import { type NodeSession, NodeSessions } from './node-sessions.ts';

/** How a cluster began. Preview builds have not recorded it. */
export interface Founding {
  /** The digest of the initial state. */
  readonly initial: number;
  readonly members: readonly string[];
}

/** `results` has the number of results in each batch. */
type SavedSession = Omit<NodeSession, 'results'> & { readonly results: readonly number[] };

/** In a snapshot the results of the nodes follow it, and then for each client a {@link CommandKey} and its result. */
interface Header {
  readonly position: number;
  readonly instance: string | undefined;
  readonly version?: number;
  readonly founding?: Founding | undefined;
  readonly members: readonly Member[];
  /**
   * With a version above 1 the name is `sessions`. A release without versions then fails, instead of applying commands
   * as version 1.
   */
  readonly nodes?: readonly SavedSession[];
  readonly sessions?: readonly SavedSession[];
  readonly clients: number;
}

/** The state that the library replicates beside the user's machine. */
export class ClusterState {
  /** The number of applied commands. */
  position = 0;
  /** The nonce of the first session. It tells this cluster from others that were started with the same options. */
  instance: string | undefined;
  /** The version of the machine that all nodes apply. */
  version = 1;
  founding: Founding | undefined;
  membership = new Membership([]);
  readonly nodes = new NodeSessions();
  readonly clients = new ClientSessions();

  /** Returns the items of the current state. Later changes do not reach them. */
  toItems(): Iterable<Item> {
    const { position, instance, version, founding, membership } = this;
    const batches = this.nodes.all.flatMap(({ results }) => results);
    const nodes = this.nodes.all.map((session) => ({
      ...session,
      results: session.results.map(({ length }) => length),
    }));
    const clients = this.clients.list();
    const header: Header = {
      position,
      instance,
      version,
      founding,
      members: membership.all,
      ...(version > 1 ? { sessions: nodes } : { nodes }),
      clients: clients.length,
    };
    return (function* () {
      yield jsonItem(header);
      for (const batch of batches) yield* batch.map(resultToItem);
      for (const { clientId, sequence, digest, result } of clients) {
        yield jsonItem(digest === undefined ? [clientId, sequence] : [clientId, sequence, digest]);
        yield resultToItem(result);
      }
    })();
  }

  /** Returns the state with which a new cluster continues this one. */
  forRecovery(): ClusterState {
    const state = Object.assign(new ClusterState(), { position: this.position, version: this.version });
    for (const session of this.clients.list()) state.clients.add(session);
    return state;
  }

  /** Reads the instance from the first item of a state. */
  static instanceIn(first: Item): string | undefined {
    return parseJson<Header>(first.bytes).instance;
  }

  static async fromItems(next: () => Promise<Item>): Promise<ClusterState> {
    const state = new ClusterState();
    const header = parseJson<Header>((await next()).bytes);
    state.position = header.position;
    state.instance = header.instance;
    state.version = header.version ?? 1;
    state.founding = header.founding;
    state.membership = new Membership(header.members);
    for (const node of header.sessions ?? header.nodes ?? []) {
      const results: StoredResult[][] = [];
      for (const count of node.results) {
        const batch: StoredResult[] = [];
        while (batch.length < count) batch.push(resultFromItem(await next()));
        results.push(batch);
      }
      state.nodes.all = [...state.nodes.all, { ...node, results }];
    }
    for (let i = 0; i < header.clients; i++) {
      const [clientId, sequence, digest] = parseJson<CommandKey>((await next()).bytes);
      state.clients.add({ clientId, sequence, digest, result: resultFromItem(await next()) });
    }
    return state;
  }
}
