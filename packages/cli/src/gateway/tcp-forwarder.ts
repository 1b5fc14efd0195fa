import { connect, createServer, type Socket } from 'node:net';
import { type Logger, PeriodicTask } from '@quorate/base';
import { NodeClock, sharedResolver } from '@quorate/base/node';
import { formatDuration } from '@quorate/text-formats';
import { bindServer, keepProbing } from '@quorate/transport/node';
import type { Endpoint, EndpointPicker } from './endpoint-picker.ts';

export interface ForwarderOptions {
  readonly host: string;
  readonly port: number;
  /** The forwarder tries an unreachable server again after this pause. */
  readonly retryDelayMs: number;
}

export interface Forwarder {
  readonly port: number;
  /** Closes all connections. */
  stop(): Promise<void>;
}

/** A peer that has sent all its data may still receive data. */
const socketOptions = { allowHalfOpen: true, noDelay: true } as const;

const addressOf = ({ host, port }: Endpoint): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** Listens, and forwards the bytes of each connection to a server. Rejects if it cannot listen. */
export async function startForwarder(
  logger: Logger,
  picker: EndpointPicker,
  options: ForwarderOptions,
): Promise<Forwarder> {
  const sockets = new Set<Socket>();
  const track = (socket: Socket): Socket => {
    keepProbing(socket);
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    return socket;
  };
  const interval = formatDuration(options.retryDelayMs);
  const server = createServer({ ...socketOptions, pauseOnConnect: true }, (incoming) => {
    track(incoming).on('error', () => incoming.destroy());
    forward(incoming);
  });
  const forward = (incoming: Socket): void => {
    const endpoint = picker.pick();
    if (endpoint === undefined || incoming.destroyed) {
      incoming.destroy();
      return;
    }
    const outgoing = track(
      connect({ ...socketOptions, host: endpoint.host, port: endpoint.port, lookup: sharedResolver.lookup }),
    );
    const onError = (error: Error) => {
      picker.inactive.add(endpoint);
      logger.warn('deactivated endpoint', { address: addressOf(endpoint), interval, error: error.message });
      forward(incoming);
    };
    outgoing.once('error', onError);
    outgoing.once('connect', () => {
      outgoing.off('error', onError);
      if (incoming.destroyed) outgoing.destroy();
      else pipeBothWays(incoming, outgoing);
    });
  };
  await bindServer(server, { host: options.host, port: options.port });
  server.on('error', () => {});
  const retry = new PeriodicTask(new NodeClock(), options.retryDelayMs, () => {
    for (const endpoint of picker.inactive) probe(logger, picker, endpoint, interval, track);
  });
  retry.start();
  return {
    port: (server.address() as { port: number }).port,
    stop: () => {
      retry.stop();
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      for (const socket of sockets) socket.destroy();
      return closed;
    },
  };
}

/** Forwards data in both directions with flow control. If one connection closes, the other connection closes too. */
function pipeBothWays(a: Socket, b: Socket): void {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    from.on('error', () => to.destroy());
    from.once('close', () => to.destroySoon());
    from.pipe(to);
  }
}

function probe(
  logger: Logger,
  picker: EndpointPicker,
  endpoint: Endpoint,
  interval: string,
  track: (socket: Socket) => Socket,
): void {
  const socket = track(connect({ host: endpoint.host, port: endpoint.port, lookup: sharedResolver.lookup }));
  const address = addressOf(endpoint);
  socket.once('connect', () => {
    socket.destroy();
    picker.inactive.delete(endpoint);
    logger.info('activated', { address });
  });
  socket.once('error', (error) => {
    const message = 'failed to activate endpoint (stay inactive for another interval)';
    logger.warn(message, { address, interval, error: error.message });
  });
}
