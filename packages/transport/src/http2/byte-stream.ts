import type { Reason } from '@quorate/base';

/** The certificate of the other end. */
export interface PeerCertificate {
  /** The common name of the subject; empty if there is none. */
  readonly commonName: string;
  /** The DNS names and IP addresses of the subject alternative names, as `DNS:a.example` and `IP Address:10.0.0.1`. */
  readonly alternativeNames: readonly string[];
  /** The serial number in upper-case hexadecimal. */
  readonly serialNumber: string;
  /** True if a trusted authority has signed the certificate. */
  readonly verified: boolean;
}

/** The other end of a connection. */
export interface Peer {
  /** The address as `host:port`, or `unix` for a unix socket. */
  readonly address: string;
  /** The address of this end in the same form, if it has one. */
  readonly localAddress?: string;
  /** True if the connection uses TLS. */
  readonly secure: boolean;
  /** The client's certificate, if it has sent one over TLS. */
  readonly certificate: PeerCertificate | null;
}

/** The callbacks of a {@link ByteStream}, which never calls them from within its own methods. */
export interface ByteStreamHandler {
  /** `bytes` is valid, and its memory unchanged, only during this call. */
  onData(bytes: Uint8Array): void;
  /** The system has taken over all chunks of the last `write`, so their memory can be used again. */
  onWritten(): void;
  /** The other end has half-closed the stream: it sends no more data. */
  onEnd(): void;
  /**
   * The stream is closed in both directions. This is called once, whichever end has closed it. `reason` is for logs.
   */
  onClose(reason: string, kind?: Reason): void;
}

/** A connected, reliable and ordered stream of bytes: a socket, or one end of a simulated connection. */
export interface ByteStream {
  readonly peer: Peer;
  setHandler(handler: ByteStreamHandler): void;
  /** Sends all chunks in order. Until `onWritten`, they must not change, and `write` must not be called again. */
  write(chunks: readonly Uint8Array[]): void;
  pauseReading(): void;
  resumeReading(): void;
  /** Closes the stream gracefully, after all written data is sent. */
  end(): void;
  /** Closes the stream at once and drops the data that is not sent. */
  destroy(): void;
}
