/**
 * Tells why no server has processed a failed call, so that any request is safe to send again:
 * - `unsent`: the client had no connection
 * - `refused`: the server has refused the stream (RFC 9113 section 8.7)
 *
 * The status of a call proves neither. A proxy passes on the status of its own call, and a proxy that uses grpc-go
 * begins the text with `connection error: ` also for a connection that has ended after the request.
 */
export type Unprocessed = 'unsent' | 'refused';

/** Quorate's proxy passes the value on in this trailer. */
export const unprocessedTrailer = 'quorate-unprocessed';

export const parseUnprocessed = (text: string | undefined): Unprocessed | undefined =>
  text === 'unsent' || text === 'refused' ? text : undefined;
