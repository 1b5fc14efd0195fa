import type { ServerKind } from '@quorate/harness';
import type { Options } from '../options.ts';

export interface Timing {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** A member grants no TTL below 1.5 election timeouts. */
  readonly ttlSeconds: number;
}

const faults = ['reset', 'silent partition', 'reset and restart', 'transfer'] as const;

export type Fault = (typeof faults)[number];

/** One change of the leader in a new cluster of three members. */
export interface Cell {
  readonly timing: Timing;
  readonly fault: Fault;
  readonly oldLeader: ServerKind;
  /** The kind of the other two members, one of which becomes the leader. */
  readonly followers: ServerKind;
}

const slowTiming: Timing = { heartbeatMs: 500, electionMs: 5000, ttlSeconds: 8 };
const defaultTiming: Timing = { heartbeatMs: 100, electionMs: 1000, ttlSeconds: 5 };

export function nameOf({ timing, fault, oldLeader, followers }: Cell): string {
  return `${timing.heartbeatMs}/${timing.electionMs} ms, ${fault}, ${oldLeader} to ${followers}`;
}

export const hasOnly = (cell: Cell, kind: ServerKind): boolean => cell.oldLeader === kind && cell.followers === kind;

export const isMixed = (cell: Cell): boolean => cell.oldLeader !== cell.followers;

/** Returns the cell with the same timing and fault in which all members are of the kind `reference`. */
export function referenceOf(cell: Cell, reference: ServerKind): Cell {
  return { ...cell, oldLeader: reference, followers: reference };
}

/** Leaders look for expired leases every 500 ms, which can hide a too early election at the default timing. */
function isQuick(cell: Cell): boolean {
  const { timing, fault, oldLeader } = cell;
  // With the slow timing, a busy machine cannot make an early election look like a normal one.
  if (timing === slowTiming)
    return fault === 'reset' && (isMixed(cell) ? oldLeader !== 'quorate' : oldLeader === 'quorate');
  return hasOnly(cell, 'quorate') && fault === 'transfer';
}

/** Returns the cells that the options select, and the references of the mixed cells among them. */
export function selectCells({ reference, serverUnderTest, filter, quick }: Options): Cell[] {
  const kinds = [...new Set([reference, serverUnderTest])];
  const pairs = kinds.flatMap((oldLeader) => kinds.map((followers) => ({ oldLeader, followers })));
  // The long cells start first, so that no long cell runs alone at the end.
  const cells = [slowTiming, defaultTiming].flatMap((timing) =>
    faults.flatMap((fault) => pairs.map((pair): Cell => ({ timing, fault, ...pair }))),
  );
  const selected = cells.filter((cell) => nameOf(cell).includes(filter) && (!quick || isQuick(cell)));
  const references = selected.filter(isMixed).map((cell) => nameOf(referenceOf(cell, reference)));
  return cells.filter((cell) => selected.includes(cell) || references.includes(nameOf(cell)));
}
