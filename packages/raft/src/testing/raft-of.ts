import type { Raft } from '../core/raft.ts';
import type { RawNode } from '../raw-node.ts';

/** Returns the internal state of a node. */
// biome-ignore lint/complexity/useLiteralKeys: the compiler checks this access to a private member.
export const raftOf = (raw: RawNode): Raft => raw['raft'];
