import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { addressText, connectionReasonOf } from '@quorate/base';
import { tryWriteChunks } from '@quorate/base/node';
import type { ByteStream, ByteStreamHandler, Peer, PeerCertificate } from '@quorate/transport';
import { FairSocketReader } from './fair-socket-reader.ts';
import { type TlsWriteMemory, TlsWriter } from './tls-writer.ts';

/** The fake timers of a test replace `process.nextTick` and `queueMicrotask`, but not promises. */
const resolved = Promise.resolve();

export function addressOrUnix(address: string | undefined, port: number | undefined): string {
  return address === undefined ? 'unix' : addressText(address, port);
}

function peerCertificate(socket: TLSSocket): PeerCertificate | null {
  const certificate = socket.getPeerCertificate();
  if (certificate === null || certificate.subject === undefined) return null;
  const names = certificate.subjectaltname;
  return {
    // There may be several common names. As in Go, the last one counts.
    commonName: [certificate.subject.CN].flat().at(-1) ?? '',
    alternativeNames: names === undefined ? [] : names.split(', '),
    serialNumber: certificate.serialNumber,
    verified: socket.authorized,
  };
}

/** Unlike `instanceof`, this check does not make a program without TLS load `node:tls`. */
const isTlsSocket = (socket: Socket): socket is TLSSocket => 'encrypted' in socket && socket.encrypted === true;

/** Returns the other end of a connected socket. */
export function peerOfSocket(socket: Socket): Peer {
  const secure = isTlsSocket(socket);
  return {
    address: addressOrUnix(socket.remoteAddress, socket.remotePort),
    localAddress: addressOrUnix(socket.localAddress, socket.localPort),
    secure,
    certificate: secure ? peerCertificate(socket) : null,
  };
}

/** A connected socket, plain or TLS, as a byte stream. */
export class NetByteStream implements ByteStream {
  readonly peer: Peer;
  private readonly socket: Socket;
  private readonly readBytes: number;
  private readonly reader: FairSocketReader;
  private readonly tlsWriter: TlsWriter | undefined;
  private handler: ByteStreamHandler | null = null;
  private error: Error | undefined;
  private readonly onSocketWritten = (): void => this.handler?.onWritten();

  /** @param readBytes limits one read, and so the time for which its data can block the event loop */
  constructor(socket: Socket, readBytes = 64 * 1024, tlsMemory?: TlsWriteMemory) {
    this.socket = socket;
    this.readBytes = readBytes;
    this.reader = new FairSocketReader(socket);
    this.peer = peerOfSocket(socket);
    this.tlsWriter = this.peer.secure && tlsMemory !== undefined ? new TlsWriter(socket, tlsMemory) : undefined;
    socket.setNoDelay(true);
  }

  setHandler(handler: ByteStreamHandler): void {
    this.handler = handler;
    const socket = this.socket;
    this.reader.read((bytes) => handler.onData(bytes), this.readBytes);
    socket.on('end', () => handler.onEnd());
    socket.on('error', (error) => {
      this.error = error;
    });
    socket.on('close', () => {
      if (this.error === undefined) handler.onClose('closed', 'connection/closed');
      else handler.onClose(this.error.message, connectionReasonOf(this.error));
    });
  }

  write(chunks: readonly Uint8Array[]): void {
    const last = chunks.length - 1;
    let bytes = 0;
    for (let i = 0; i <= last; i++) bytes += (chunks[i] as Uint8Array).length;
    if (this.tlsWriter !== undefined && bytes > this.tlsWriter.pieceBytes) {
      this.tlsWriter.write(chunks, bytes, this.onSocketWritten);
      return;
    }
    let written = tryWriteChunks(this.socket, chunks);
    if (written === bytes) {
      void resolved.then(this.onSocketWritten);
      return;
    }
    if (last > 0) this.socket.cork();
    for (let i = 0; i <= last; i++) {
      const chunk = chunks[i] as Uint8Array;
      const rest = written > 0 ? chunk.subarray(written) : chunk;
      written -= chunk.length;
      if (i === last) this.socket.write(rest, this.onSocketWritten);
      else if (rest.length > 0) this.socket.write(rest);
    }
    if (last > 0) this.socket.uncork();
  }

  pauseReading(): void {
    this.reader.pause();
  }

  resumeReading(): void {
    this.reader.resume();
  }

  end(): void {
    if (this.socket.writableEnded) return;
    this.tlsWriter?.flush();
    this.socket.end();
  }

  destroy(): void {
    this.socket.destroy();
  }
}
