import net from 'node:net';

/**
 * Keeps all connections of this thread on loopback, so that a mistake in a test or in the store cannot reach AWS or a
 * metadata service. Names that end in `.test` lead to loopback without DNS, because the store uses no proxy for the
 * address itself. The SDK has another thread, so `MockS3.env` gives it an address on loopback for each service.
 */
export function allowOnlyLoopback(): void {
  const { connect } = net.Socket.prototype;
  net.Socket.prototype.connect = function (this: net.Socket, ...args: unknown[]) {
    // `net.connect()` passes its arguments as one array.
    const [options, listener] = args.flat() as [net.TcpNetConnectOpts, (() => void) | null];
    if (options.host !== '127.0.0.1' && options.host?.endsWith('.test') !== true) {
      // The store may catch the error.
      process.exitCode = 1;
      throw new Error(`a test must not connect to ${options.host}`);
    }
    return Reflect.apply(connect, this, [{ ...options, host: '127.0.0.1' }, listener]);
  };
}
