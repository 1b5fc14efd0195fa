/*
 * The interface between the peer protocol and the network. `node/` implements it with sockets, and a test or a
 * simulation implements it in memory.
 */
import type { CertificateOwner } from '@quorate/tls';

/** A request to another member over HTTP/1.1. */
export interface PeerRequest {
  readonly method: 'GET' | 'POST';
  /** One of the member's peer URLs, such as `http://10.0.0.1:2380`. */
  readonly url: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The body of a POST, or of the only GET that has one. It is sent with its length. */
  readonly body?: Uint8Array;
  /**
   * The receiver may handle this POST twice without harm, as it may every GET. The dialer sends such a request again if
   * a reused connection breaks before the response. It sends any other request at most once.
   */
  readonly isRepeatable?: boolean;
  /**
   * The request is a periodic probe. Instead of a new connection, the dialer may use the connection of the previous
   * probe while it has no sign that a new connection would fail.
   */
  readonly isProbe?: boolean;
}

export interface PeerResponse {
  readonly status: number;
  /** Returns a header by its name in lower case. */
  header(name: string): string | undefined;
  readonly body: Uint8Array;
}

/** An active request. */
export interface PeerExchange {
  /**
   * Rejects with a CodedError `peer/unreachable` if there is no connection, if it is lost, or if the request is
   * cancelled.
   */
  readonly reply: Promise<PeerResponse>;
  /** Cancels the request, also while its body is being sent. Does nothing after the end. */
  cancel(): void;
}

/** The events of a response whose body does not end soon. */
export interface PeerStreamEvents {
  /** The headers of the response have arrived. This is the first event. */
  answered(status: number, header: (name: string) => string | undefined): void;
  /** A part of the body has arrived. It is a view that is valid only during the call. */
  data(chunk: Uint8Array): void;
  /**
   * The response has ended. This is the last event, and it occurs once, but not after `cancel`. There is an error
   * unless the body ended regularly.
   */
  ended(error: Error | undefined): void;
}

/**
 * Opens connections to other members. An event always occurs in a later event loop turn than the call that causes it.
 */
export interface PeerDialer {
  /** Sends a request with a short response on a pooled connection, or on a new connection if `fresh` is true. */
  request(request: PeerRequest, fresh?: boolean): PeerExchange;
  /** Sends a request whose response does not end, on a connection of its own. */
  openStream(request: PeerRequest, events: PeerStreamEvents): { cancel(): void };
  /**
   * Sends a request with a long body on a connection of its own. The dialer reads the next chunk after it has sent the
   * previous chunk. It stops reading if the response arrives early. The memory of a chunk can be reused when the next
   * chunk is requested.
   */
  upload(request: PeerRequest, body: AsyncIterable<Uint8Array>): PeerExchange;
}

/** A request from another member. */
export interface IncomingPeerRequest {
  readonly method: string;
  /** The path without the query. */
  readonly path: string;
  /** The host and port of the sender, for logs and metrics. */
  readonly remote: string;
  /** The verified certificate of the sender. All requests of a connection have the same object. */
  readonly certificate?: CertificateOwner | undefined;
  /** Returns a header by its name in lower case. */
  header(name: string): string | undefined;
  /** The chunks of the body, which the receiver owns. They can be read once. */
  readonly body: AsyncIterable<Uint8Array>;
}

/** Writes the body of a response that does not end soon. */
export interface PeerSink {
  /** The number of written bytes that the network has not sent yet. */
  readonly queuedBytes: number;
  /** Writes bytes, which must not change afterwards. */
  write(bytes: Uint8Array): void;
  /** A sink that has this method may collect written bytes until it is called. They do not count as queued. */
  flush?(): void;
  close(): void;
}

/** The events that a sink reports to its writer. */
export interface PeerSinkEvents {
  /** The network has sent a part of the written bytes. A sink need not report bytes that it sends at once. */
  flushed(): void;
  /** The other end has closed the connection. This occurs once, and not if the writer closes it. */
  closed(): void;
}

export type HandlerResponse =
  | {
      readonly kind: 'whole';
      readonly status: number;
      readonly headers: Readonly<Record<string, string>>;
      readonly body: Uint8Array | string;
      /** Closes the connection after the response. */
      readonly isLast?: boolean;
    }
  /** Status 200 with a body that does not end soon. The headers are sent at once. */
  | {
      readonly kind: 'stream';
      readonly headers: Readonly<Record<string, string>>;
      attach(sink: PeerSink): PeerSinkEvents;
    }
  /** Closes the connection without a response. */
  | { readonly kind: 'abort' };

/** Handles the requests that arrive at the peer URLs. */
export interface PeerHandler {
  handle(request: IncomingPeerRequest): Promise<HandlerResponse>;
}
