/**
 * The time limits and other limits of the protocol between members. The defaults are those of etcd
 * (docs/spec/peer-protocol.md#connections).
 */
export interface PeerLimits {
  /** If no byte of a stream or of a body arrives for this time, the connection is closed. */
  readonly stallMs: number;
  /** The same for the body of a snapshot. */
  readonly snapshotStallMs?: number;
  /** If the peer reads no byte of a stream for this time, the connection is closed. */
  readonly writeStallMs: number;
  /** The minimum time between two attempts to open the same stream. */
  readonly redialMs: number;
  /**
   * The same for a peer that has never served or been heard. It connects to this member when it starts. The proxy of
   * etcd's tests stops for good after 16 connections that it could not forward.
   */
  readonly unstartedRedialMs: number;
  /** The time between two heartbeats on a stream. */
  readonly heartbeatMs: number;
  /** The time between two probes of a peer. */
  readonly probeMs: number;
  /** The time until the first evaluation of the probes, and between evaluations while they fail. */
  readonly probeUnhealthyReportMs: number;
  /** The time between evaluations while the probes succeed. */
  readonly probeHealthyReportMs: number;
  /** The number of messages that may wait for a stream. */
  readonly streamQueueMax: number;
  /** The number of bytes that may wait in the socket of a stream. Above it, messages wait. */
  readonly streamBufferBytes: number;
  /** The number of messages that may wait for a POST to one member. */
  readonly pipelineQueueMax: number;
  /** The number of simultaneous POSTs to one member. */
  readonly pipelineWorkers: number;
  /** The number of senders that are known only by the headers of their requests. */
  readonly remotesMax: number;
  /** The size of the message before the database of a snapshot. */
  readonly snapshotMessageBytesMax: number;
}

export const defaultPeerLimits: PeerLimits = {
  stallMs: 5_000,
  writeStallMs: 5_000,
  redialMs: 100,
  unstartedRedialMs: 2_000,
  heartbeatMs: 5_000 / 3,
  probeMs: 4_000,
  probeUnhealthyReportMs: 5_000,
  probeHealthyReportMs: 30_000,
  streamQueueMax: 4_096,
  streamBufferBytes: 1024 * 1024,
  pipelineQueueMax: 64,
  pipelineWorkers: 4,
  remotesMax: 256,
  snapshotMessageBytesMax: 64 * 1024 * 1024,
};
