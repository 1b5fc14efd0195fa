import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createSecureContext, TLSSocket } from 'node:tls';
import { Authority } from '@quorate/tls/testing';
import type { GrpcServer } from '@quorate/transport';
import { NetByteStream } from '@quorate/transport/node';

const pieceBytes = 16_000;

/** Takes the bytes of a write only in a later turn, as any stream may. */
class LateSocket extends TLSSocket {
  /**
   * If it is set, the socket calls it at a whole piece of a long write, and continues when the client has half-closed.
   */
  onPiece: (() => void) | undefined;

  override _write(...args: Parameters<TLSSocket['_write']>): void {
    this.delay(args[0].length, () => super._write(...args));
  }

  override _writev(...args: Parameters<NonNullable<TLSSocket['_writev']>>): void {
    const bytes = args[0].reduce((sum, { chunk }) => sum + chunk.length, 0);
    this.delay(bytes, () => super._writev?.(...args));
  }

  private delay(bytes: number, write: () => void): void {
    const { onPiece } = this;
    if (onPiece === undefined || bytes !== pieceBytes) setImmediate(write);
    else {
      this.onPiece = undefined;
      this.once('end', write);
      onPiece();
    }
  }
}

/** Serves gRPC with TLS, without memory for long writes. */
export async function listenWithLateTls(grpc: GrpcServer) {
  const authority = new Authority();
  const secureContext = createSecureContext(authority.issue());
  const sockets: LateSocket[] = [];
  const server = createServer({ allowHalfOpen: true }, (plain) => {
    const socket = new LateSocket(plain, { isServer: true, secureContext });
    sockets.push(socket);
    socket.once('secure', () => grpc.accept(new NetByteStream(socket, undefined, { freeBytes: 0 })));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { address: { host: '127.0.0.1', port, ca: authority.certificate }, server, sockets };
}
