/**
 * The warnings of a member that the log of a terminal hides or summarizes. The code that logs such a warning and the
 * code that recognizes it both take the message from this table. The messages are those of etcd.
 */
export const memberWarnings = {
  // The default settings
  singlePort: 'Running http and grpc server on single port. This is not recommended for production.',
  defaultName:
    "it isn't recommended to use default name, please set a value for --name. Note that etcd might run into issue when multiple members have the same default name",
  defaultDataDir: "'data-dir' was empty; using default",
  simpleToken: 'simple token is not cryptographically signed',
  // The other members
  probeFailed: 'prober detected unhealthy status',
  clockDrift: 'prober found high clock drift',
  peerUrlUnreachable: 'failed to reach the peer URL',
  versionUnknown: 'failed to get version',
  streamLost: 'lost TCP streaming connection with remote peer',
  streamClosed: 'closed TCP streaming connection with remote peer',
  peerInactive: 'peer became inactive (message send to peer failed)',
  publishFailed: 'failed to publish local member to cluster through raft',
} as const;
