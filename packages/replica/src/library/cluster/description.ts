import { utf8FromBytes } from '@quorate/base';
import { gatedHandler, type PeerHandler } from '@quorate/rafthttp';
import type { Contacts } from '../contacts.ts';
import { parseJson } from '../format/items.ts';
import type { NodeDeps } from '../node-context.ts';
import type { Address } from '../settings.ts';
import type { Member } from '../state/membership.ts';

/** What a node tells others about itself and its cluster. */
export interface Description extends Address {
  /** The option `cluster`. */
  readonly cluster: string;
  /** A hash of the options with which the cluster was started, in decimal. */
  readonly clusterId: string;
  /** It is undefined until the node has seen the cluster work. */
  readonly instance: string | undefined;
  readonly members: readonly Member[];
  /** The members that have opened a session. */
  readonly served: readonly string[];
  readonly position?: number;
  /** The commands at the end of the log of a node without a leader. The cluster may have acknowledged them. */
  readonly unconfirmed?: number;
  /** The version of the machine of this node. */
  readonly version?: number;
  /** The digest of its initial state, until the cluster has an instance. */
  readonly initial?: number | undefined;
  /** The digest of its state at the last comparison. */
  readonly digest?: { readonly index: number; readonly value: number } | undefined;
}

const path = '/replica/cluster';

const areDifferent = (one: string | undefined, other: string | undefined): boolean =>
  one !== undefined && other !== undefined && one !== other;

export const isOtherCluster = (one: Description, other: Description): boolean =>
  one.clusterId !== other.clusterId || areDifferent(one.instance, other.instance);

/** @throws Error with the reason why there is none */
export async function fetchDescription(
  { clock, sockets }: NodeDeps,
  url: string,
  timeoutMs: number,
): Promise<Description> {
  const exchange = sockets.dialer.request({ method: 'GET', url, path, headers: {} }, true);
  let isLate = false;
  const timer = clock.setTimer(timeoutMs, () => {
    isLate = true;
    exchange.cancel();
  });
  try {
    const { status, body } = await exchange.reply;
    if (status === 503) throw new Error('it is starting');
    if (status !== 200 || !utf8FromBytes(body).startsWith('{"cluster":')) throw new Error('it is not a replica');
    return parseJson(body);
  } catch (error) {
    throw isLate ? new Error('it does not respond') : error;
  } finally {
    timer.cancel();
  }
}

const respond = (status: number, body: string) =>
  Promise.resolve({ kind: 'whole', status, headers: {}, body } as const);

/** Nodes that start together ask each other, so their requests must not wait. */
export function startingHandler(contacts: Contacts): PeerHandler {
  const check = (_: string, sender: Parameters<Contacts['add']>[0]) => {
    contacts.add(sender);
    return 'admitted' as const;
  };
  return gatedHandler({ handle: () => respond(503, 'the node is starting') }, { text: () => undefined, check });
}

/** Adds the description to the routes of raft, and rejects the requests of another instance. */
export function describingHandler(raft: PeerHandler, describe: () => Description, contacts: Contacts): PeerHandler {
  const text = () => describe().instance;
  const gated = gatedHandler(raft, {
    text,
    check(other, sender) {
      if (!areDifferent(text(), other)) return 'admitted';
      contacts.add(sender);
      return 'refused';
    },
  });
  return {
    handle: (request) => (request.path === path ? respond(200, JSON.stringify(describe())) : gated.handle(request)),
  };
}
