import { resolve } from 'node:path';
import { type Logger, optionRules } from '@quorate/base';
import { NodeClock, NodeDisk, NodeRandom } from '@quorate/base/node';
import { listenPeers, NodePeerDialer } from '@quorate/rafthttp/node';
import { noTls } from '@quorate/tls';
import { TlsMaterial } from '@quorate/tls/node';
import type { RecoveryOptions, Replica, ReplicaOptions, SnapshotInfo, TlsOptions } from '../library/api.ts';
import type { NodeSockets } from '../library/node-context.ts';
import { recoverDirectory } from '../library/recover-directory.ts';
import { invalid, withCode } from '../library/replica-error.ts';
import { ReplicaNode } from '../library/replica-node.ts';
import { type Settings, settingsOf } from '../library/settings.ts';
import { loggersOf } from './loggers.ts';

/** Two replicas with one machine would apply each command to it twice. */
const runningMachines = new WeakSet<object>();

/**
 * Starts one node of a replicated state machine. Resolves when the machine has loaded the state from the data
 * directory. The cluster may have no leader yet. Calls wait until there is a leader.
 * @throws ReplicaError
 */
export async function startReplica<Command, Result, Snapshot>(
  options: ReplicaOptions<Command, Result, Snapshot>,
): Promise<Replica<Command, Result>> {
  const settings = settingsOf(options as ReplicaOptions);
  const { machine, onFatal = throwUncaught } = options;
  const { logger, detailLogger } = loggersOf(settings.id, options.logger, options.quiet);
  takeMachine(machine);
  const sockets = await openSockets(settings, options.tls, detailLogger).catch((error: unknown) => {
    runningMachines.delete(machine);
    throw withCode('replica/network', error);
  });
  const deps = {
    clock: new NodeClock(),
    disk: new NodeDisk(),
    random: new NodeRandom(),
    logger,
    detailLogger,
    sockets,
    releaseMachine: () => void runningMachines.delete(machine),
    onFatal,
  };
  const node = await ReplicaNode.open(deps, { ...settings, dataDir: resolve(settings.dataDir) }, options);
  return node as Replica<Command, Result>;
}

/**
 * Creates the directory for a node of a new cluster. The state comes from a backup, or from the directory of a
 * surviving node. Then start the node with the same options.
 * @throws ReplicaError
 */
export async function recoverReplica<Command, Result, Snapshot>(
  options: RecoveryOptions<Command, Result, Snapshot>,
): Promise<SnapshotInfo> {
  const settings = settingsOf(options as ReplicaOptions, { from: optionRules.nonEmptyText });
  const deps = {
    clock: new NodeClock(),
    disk: new NodeDisk(),
    random: new NodeRandom(),
    ...loggersOf(settings.id, options.logger, options.quiet),
  };
  takeMachine(settings.machine);
  try {
    return await recoverDirectory(deps, { ...settings, dataDir: resolve(settings.dataDir) }, resolve(options.from));
  } finally {
    runningMachines.delete(settings.machine);
  }
}

function takeMachine(machine: object): void {
  if (runningMachines.has(machine))
    throw invalid('another replica uses this machine, or its restore still runs; each replica needs its own');
  runningMachines.add(machine);
}

function throwUncaught(error: unknown): void {
  process.nextTick(() => {
    throw error;
  });
}

async function openSockets(
  { listen, electionMs }: Settings,
  files: TlsOptions | undefined,
  logger: Logger,
): Promise<NodeSockets> {
  const secure = files === undefined ? {} : { tls: await openTls(files, logger) };
  const listener = await listenPeers([listen], { logger, ...secure });
  const dialer = new NodePeerDialer({ dialTimeoutMs: 1_000 + electionMs, ...secure });
  return {
    dialer,
    serve: listener.serve,
    close: () => {
      dialer.close();
      return listener.close();
    },
  };
}

async function openTls({ certFile, keyFile, caFile }: TlsOptions, logger: Logger): Promise<TlsMaterial> {
  // The source address of a node often differs from that of its URL, so the authority alone decides who may connect.
  const checks = { trustedCaFile: caFile, clientCertAuth: true, skipClientSanVerification: true };
  return TlsMaterial.open(logger, { ...noTls, certFile, keyFile, ...checks }, { dials: true });
}
