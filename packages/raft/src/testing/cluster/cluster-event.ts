/**
 * One event of a simulated cluster, as plain data. Nodes are numbers from 1. Every event is allowed in every state. If
 * it is not possible (the node is stopped, the link is empty), it does nothing. Therefore any part of a list of events
 * is a valid run, and a failing run can be shrunk by removing events.
 */
export type ClusterEvent =
  | LinkEvent
  | PlainNodeEvent
  | { readonly kind: 'crash'; readonly node: number; readonly losesUnsynced: boolean; readonly torn: number }
  | { readonly kind: 'tick'; readonly node: number; readonly times: number }
  | { readonly kind: 'propose'; readonly node: number; readonly count: number }
  | { readonly kind: 'change'; readonly node: number; readonly how: ChangeForm; readonly changes: string }
  | { readonly kind: 'read'; readonly node: number; readonly again: boolean }
  | { readonly kind: 'transfer'; readonly node: number; readonly to: number }
  | { readonly kind: 'compact'; readonly node: number; readonly keep: number }
  | { readonly kind: 'unreachable'; readonly node: number; readonly to: number }
  | { readonly kind: 'snapshot-report'; readonly node: number; readonly to: number; readonly failed: boolean }
  | { readonly kind: 'cut'; readonly from: readonly number[]; readonly to: readonly number[]; readonly oneWay: boolean }
  | { readonly kind: 'reconnect' };

/** An event for the message at a position of a link. If there are fewer messages, it is the last one. */
export interface LinkEvent {
  /** `repeat` delivers the message and also puts a copy at the end of the link. */
  readonly kind: 'deliver' | 'repeat' | 'lose';
  readonly from: number;
  readonly to: number;
  readonly place: number;
}

export interface PlainNodeEvent {
  /**
   * `work` completes all work of the node, and `stage` only its next stage. With asynchronous storage writes, `stage`
   * processes a Ready, and `append` and `apply` run the next stage of the work of these threads.
   */
  readonly kind: 'work' | 'stage' | 'append' | 'apply' | 'campaign' | 'forget' | 'start';
  readonly node: number;
}

/** `v1` is the older form with one change. The others are the transitions of the newer form. */
export type ChangeForm = 'v1' | 'auto' | 'implicit' | 'explicit';

/** Describes the event on one line. */
export function describeEvent(event: ClusterEvent): string {
  switch (event.kind) {
    case 'deliver':
    case 'repeat':
    case 'lose':
      return `${event.kind} ${event.from}->${event.to}${event.place === 0 ? '' : ` (place ${event.place})`}`;
    case 'crash':
      return `crash ${event.node}${event.losesUnsynced ? ', unsynced is lost' : ''}${event.torn > 0 ? `, torn at ${event.torn}` : ''}`;
    case 'tick':
      return `tick ${event.node}${event.times > 1 ? ` ${event.times} times` : ''}`;
    case 'propose':
      return `propose ${event.count} on ${event.node}`;
    case 'change':
      return `change ${event.how} [${event.changes === '' ? 'leave joint' : event.changes}] on ${event.node}`;
    case 'read':
      return `read on ${event.node}${event.again ? ' with the last context' : ''}`;
    case 'transfer':
      return `transfer to ${event.to} asked of ${event.node}`;
    case 'compact':
      return `compact ${event.node} but for ${event.keep}`;
    case 'unreachable':
      return `tell ${event.node} that ${event.to} is unreachable`;
    case 'snapshot-report':
      return `tell ${event.node} that the snapshot for ${event.to} ${event.failed ? 'failed' : 'went through'}`;
    case 'cut':
      return `cut ${event.from.join()}${event.oneWay ? '->' : '<->'}${event.to.join()}`;
    case 'reconnect':
      return 'reconnect all';
    default:
      return `${event.kind} ${event.node}`;
  }
}
