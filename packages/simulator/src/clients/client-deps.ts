import type { Random } from '@quorate/base';
import type { Network } from '@quorate/simulated-io';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { RpcClient } from './rpc-client.ts';

/** The dependencies of every kind of client. */
export interface ClientDeps<Recorded> {
  readonly rpc: RpcClient;
  readonly network: Network;
  /** The client's own random source. */
  readonly random: Random;
  readonly nodes: readonly SimulatedNode[];
  /** Records what the client did or received, for the checkers. */
  readonly record: (item: Recorded) => void;
}
