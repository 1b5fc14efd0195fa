import type { Peer } from './bootstrap.ts';
import type { RaftConfig } from './core/config.ts';
import { RaftError } from './errors.ts';
import { type NodeOptions, type NodeScheduler, RaftNode } from './node.ts';
import { RawNode } from './raw-node.ts';

/** The options of the node, except `asyncStorageWrites`, which is taken from its {@link RaftConfig}. */
export type StartOptions = Omit<NodeOptions, 'asyncStorageWrites'>;

/**
 * Starts a member of a new cluster. `peers` are all members, including this member; see {@link RawNode.bootstrap}. If
 * the storage is not empty, the function logs a warning and continues with the stored state.
 * @throws {RaftError} raft/bootstrap without peers, raft/invalid-config
 */
export function startNode(
  config: RaftConfig,
  peers: readonly Peer[],
  scheduler: NodeScheduler,
  options?: StartOptions,
): RaftNode {
  if (peers.length === 0) throw new RaftError('raft/bootstrap', 'no peers given; use restartNode instead');
  const raw = new RawNode(config);
  try {
    raw.bootstrap(peers);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    config.logger?.warn?.(`error occurred during starting a new node: ${error.message}`);
  }
  return createNode(raw, config, scheduler, options);
}

/**
 * Restarts a member from its storage. Also use this function for a new member that joins a running cluster and learns
 * the other members from the leader.
 * @throws {RaftError} raft/invalid-config
 */
export function restartNode(config: RaftConfig, scheduler: NodeScheduler, options?: StartOptions): RaftNode {
  return createNode(new RawNode(config), config, scheduler, options);
}

function createNode(raw: RawNode, config: RaftConfig, scheduler: NodeScheduler, options: StartOptions = {}): RaftNode {
  const { logger, asyncStorageWrites = false } = config;
  return new RaftNode(
    { raw, scheduler, ...(logger === undefined ? {} : { logger }) },
    { ...options, asyncStorageWrites },
  );
}
