import type { Raft } from '../../core/raft.ts';
import type { SimulatedDisk } from './simulated-disk.ts';

/** Describes the part of a simulated node that the invariants check. */
export interface CheckedNode {
  readonly id: bigint;
  readonly disk: SimulatedDisk;
  /** It is undefined while the node is stopped. */
  readonly raft: Raft | undefined;
}
