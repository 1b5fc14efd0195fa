import { CodedError } from '@quorate/base';
import type { Message } from '@quorate/raft';
import { decodeMessage, encodeMessage, type PeerSource } from '@quorate/rafthttp';
import type { Network } from '@quorate/simulated-io';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { admits } from './admits.ts';

/** A transfer fails when the other member is silent for this time. */
const idleTimeoutMs = 5_000;

interface Transfer {
  readonly network: Network;
  readonly from: SimulatedNode;
  readonly to: SimulatedNode;
  readonly source: PeerSource;
  readonly message: Message;
}

/**
 * Sends a database, one chunk at a time as the receiver requests them. Rejects when either node or the network fails.
 */
export async function sendSnapshot(transfer: Transfer): Promise<void> {
  const { network, from, to, source, message } = transfer;
  const outgoing = await source.openSnapshot(message);
  const chunks = outgoing.chunks()[Symbol.asyncIterator]();
  try {
    const bytes = encodeMessage(outgoing.message);
    const instance = source.instance?.text();
    await callRemote(network, from, to, () => {
      const handler = to.member?.peerRequestHandler;
      if (handler === undefined) throw new CodedError('peer/unreachable', 'it is not open yet');
      if (!admits(handler, source.clusterId, instance)) throw new CodedError('peer/refused', 'cluster ID mismatch');
      const requestChunk = () =>
        callRemote(network, to, from, async () => {
          const next = await chunks.next();
          return next.done === true ? undefined : next.value.slice();
        });
      return handler.receiveSnapshot(decodeMessage(bytes), requestChunks(requestChunk));
    });
  } finally {
    outgoing.close();
  }
}

async function* requestChunks(requestChunk: () => Promise<Uint8Array | undefined>): AsyncIterable<Uint8Array> {
  for (;;) {
    const chunk = await requestChunk();
    if (chunk === undefined) return;
    yield chunk;
  }
}

/**
 * Runs `action` on the node `there` for the node `here` and returns its result. Rejects when there is no response for
 * too long.
 */
function callRemote<Result>(
  network: Network,
  here: SimulatedNode,
  there: SimulatedNode,
  action: () => Promise<Result> | Result,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const { scheduler } = network;
    const { processNumber } = here;
    let isOver = false;
    // The result of a request must not reach a later process of the node.
    const settle = (action: () => void) => {
      if (!here.isCurrentProcess(processNumber)) return;
      here.at(scheduler.nowMs, () => {
        if (isOver) return;
        isOver = true;
        action();
      });
    };
    const fail = (text: string) => settle(() => reject(new CodedError('peer/unreachable', text)));
    const checkConnection = () => {
      here.at(scheduler.nowMs + idleTimeoutMs, () => {
        if (isOver) return;
        if (!there.isCurrentProcess(remoteProcess) || network.isCut(here.name, there.name)) fail('the network is cut');
        else checkConnection();
      });
    };
    const remoteProcess = there.processNumber;
    checkConnection();
    /** A lost segment breaks the connection, which the node detects after a while. */
    const failUnlessSent = (isSent: boolean) => {
      if (!isSent) here.at(scheduler.nowMs + idleTimeoutMs, () => fail('the connection is broken'));
    };
    const respond = (action: () => void) =>
      failUnlessSent(network.sendSegment(there.name, here.name, () => settle(action)));
    const isSent = network.sendSegment(here.name, there.name, () => {
      if (!there.isAlive) return fail('connection refused');
      there.at(scheduler.nowMs, () => {
        const { processNumber } = there;
        const respondFromProcess = (action: () => void) => {
          if (there.isCurrentProcess(processNumber)) respond(action);
        };
        Promise.resolve()
          .then(action)
          .then((result) => respondFromProcess(() => resolve(result)))
          .catch((error: unknown) => respondFromProcess(() => reject(error)));
      });
    });
    failUnlessSent(isSent);
  });
}
