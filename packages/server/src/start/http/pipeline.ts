import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers';
import type { Refusals } from '@quorate/base';
import { peerOfSocket } from '@quorate/transport/node';

/** Up to this number of pipelined requests waits on a connection. A client that sends more is disconnected. */
const queuedMax = 100;

/** Serves pipelined requests one by one, because each response may be large. Go's server does the same. */
export class Pipeline {
  private readonly queues = new WeakMap<Socket, (() => void)[]>();
  private readonly refusals: Refusals | undefined;

  constructor(refusals?: Refusals) {
    this.refusals = refusals;
  }

  enqueue(socket: Socket, response: ServerResponse, serve: () => void): void {
    const queue = this.queues.get(socket);
    const begin = () => {
      // Other clients get a turn between two requests that have already arrived.
      response.once('close', () =>
        this.queues.get(socket)?.length === 0 ? this.serveNext(socket) : setImmediate(() => this.serveNext(socket)),
      );
      serve();
    };
    if (queue === undefined) {
      this.queues.set(socket, []);
      begin();
    } else if (queue.length < queuedMax) {
      queue.push(begin);
    } else if (!socket.destroyed) {
      this.refusals?.report('pipelined-requests', peerOfSocket(socket).address);
      socket.destroy();
    }
  }

  private serveNext(socket: Socket): void {
    const next = socket.destroyed ? undefined : this.queues.get(socket)?.shift();
    if (next === undefined) this.queues.delete(socket);
    else next();
  }
}
