import type { ConnectionCore } from './connection-core.ts';
import type { Http2Stream } from './http2-stream.ts';
import type { PeerSettings } from './peer-settings.ts';
import type { StreamTable } from './stream-table.ts';

/** Describes the part of `Http2Connection` that its sender, receiver and flow control use. */
export interface StreamConnection<S extends Http2Stream> extends ConnectionCore {
  readonly streams: StreamTable<S>;
  readonly settings: PeerSettings;
  resetStream(stream: S, code: number): void;
  streamError(streamId: number, stream: S | undefined, code: number): void;
  protocolError(reason: string): boolean;
  frameSizeError(what: string): boolean;
  countFlood(kind: number, what: string): boolean;
  onDataForClosed(streamId: number): void;
  onLocalEnd(stream: S): void;
  onQueueShrunk(): void;
  onSent(): void;
  sendQueuedTrailers(stream: S): void;
}
