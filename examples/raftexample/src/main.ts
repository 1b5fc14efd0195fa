import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { noMetrics, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeDisk, NodeRandom } from '@quorate/base/node';
import { RaftNode, RawNode } from '@quorate/raft';
import { createLogger } from '@quorate/telemetry/node';
import { DurableLog, type NodeDeps } from './durable-log.ts';
import { createApi } from './http-api.ts';
import { KeyValueStore } from './key-value-store.ts';
import { Members, peerUrl } from './members.ts';
import { clusterId, Peers } from './peers.ts';
import { RaftLoop } from './raft-loop.ts';

const usage = `usage: raftexample [--id 1] [--cluster URL,URL,...] [--port 9121] [--join]
  --id                        position of this node in --cluster, from 1 on
  --cluster                   peer URL of each node
  --port                      port of the HTTP API, on 127.0.0.1
  --join                      joins a running cluster that this node was added to
  --snapshot-count            applied entries between two snapshots (10000)
  --snapshot-catchup-entries  entries kept for lagging followers (10000)
`;

function optionsOf(args: string[]) {
  const { values } = parseArgs({
    args,
    options: {
      id: { type: 'string', default: '1' },
      cluster: { type: 'string', default: 'http://127.0.0.1:9021' },
      port: { type: 'string', default: '9121' },
      join: { type: 'boolean', default: false },
      'snapshot-count': { type: 'string', default: '10000' },
      'snapshot-catchup-entries': { type: 'string', default: '10000' },
    },
  });
  const number = (name: 'id' | 'port' | 'snapshot-count' | 'snapshot-catchup-entries', min: number, max: number) => {
    const value = Number(values[name]);
    if (!Number.isInteger(value) || value < min || value > max) throw new RangeError(`bad value of --${name}`);
    return value;
  };
  const cluster = values.cluster.split(',').map((text) => {
    const url = peerUrl(text);
    if (url === undefined) throw new RangeError(`not a peer URL: ${text}`);
    return url;
  });
  return {
    id: BigInt(number('id', 1, cluster.length)),
    cluster,
    port: number('port', 0, 65_535),
    join: values.join,
    snapshotCount: number('snapshot-count', 1, Number.MAX_SAFE_INTEGER),
    catchUpEntries: number('snapshot-catchup-entries', 0, Number.MAX_SAFE_INTEGER),
  };
}

type Options = ReturnType<typeof optionsOf>;

function makeNode(deps: NodeDeps, log: DurableLog, { id, cluster, join }: Options): RaftNode {
  const raw = new RawNode({
    id,
    storage: log.memory,
    random: deps.random,
    // In ticks of 0.1 s: a node without messages from a leader campaigns after 1 to 2 seconds, and a leader sends a
    // heartbeat every 0.1 s.
    electionTick: 10,
    heartbeatTick: 1,
    maxSizePerMsg: 1024 * 1024,
    maxInflightMsgs: 256,
    maxUncommittedEntriesSize: 1024 * 1024 * 1024,
    // A leader that loses its majority steps down, and a node that was isolated does not disturb the others when it
    // returns.
    checkQuorum: true,
    preVote: true,
    logger: deps.logger,
  });
  // The log of a new cluster begins with its members, the same on each node. A joining node receives the log from the
  // others.
  if (log.memory.lastIndex() === 0 && !join) {
    raw.bootstrap(cluster.map((url, i) => ({ id: BigInt(i + 1), context: utf8ToBytes(url) })));
  }
  return new RaftNode({ raw, scheduler: deps.clock, logger: deps.logger });
}

async function serve(deps: NodeDeps, options: Options): Promise<void> {
  const { id, cluster, port } = options;
  const directory = `raftexample-${id}`;
  const log = await DurableLog.open(deps, {
    walDirectory: directory,
    snapshotDirectory: `${directory}-snap`,
    nodeId: id,
    clusterId,
  });
  const node = makeNode(deps, log, options);
  const members = new Members();
  const store = new KeyValueStore();
  const onRemoved = () => {
    deps.logger.warn('this node was removed from the cluster');
    void stop();
  };
  const snapshot = () => loop.snapshot();
  const peers = await Peers.open({ ...deps, node, members, snapshot, onRemoved }, id, cluster);
  const loop = new RaftLoop({ node, log, peers, members, store }, options);
  const api = createApi({ store, node, members });

  // It may be called twice.
  const stop = async () => {
    api.close();
    api.closeAllConnections();
    await peers.close();
    loop.stop();
  };
  process.on('SIGINT', stop).on('SIGTERM', stop);

  await once(api.listen(port, '127.0.0.1'), 'listening');
  deps.logger.info('serving', { api: `http://127.0.0.1:${port}`, peers: cluster[Number(id) - 1] });
  await loop.run();
  await log.close();
}

const logger = createLogger({ level: 'info', format: 'console', outputs: ['stderr'] }, 'raftexample');
const deps = { clock: new NodeClock(), disk: new NodeDisk(), random: new NodeRandom(), logger, metrics: noMetrics };
let options: Options;
try {
  options = optionsOf(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`raftexample: ${(error as Error).message}\n${usage}`);
  process.exit(2);
}
try {
  await serve(deps, options);
} catch (error) {
  // After an unexpected error, such as a failed disk write, the state of the node is unknown, so it must stop.
  logger.error('this node failed', { error });
  process.exit(1);
}
