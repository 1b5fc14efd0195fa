/** A step whose result differs on purpose between etcd's tools and ours. */
export interface ExplainedDifference {
  readonly file: string;
  /** The line of the step. */
  readonly text: string;
  readonly reason: string;
}

/** The differences that a mask for all steps cannot express. */
export const toolDifferences: readonly ExplainedDifference[] = [
  {
    file: 'cluster-quorum.txt',
    text: 'finish w',
    reason: 'our watch continues when the cluster has a leader again; that of etcdctl ends',
  },
  { file: 'connections.txt', text: '$ etcdctl get none --debug', reason: "etcdctl adds the log of Go's gRPC library" },
  ...[
    '$ etcdctl --help',
    '$ etcdctl options',
    ...['bash', 'zsh', 'fish', 'powershell'].map((shell) => `$ etcdctl completion ${shell}`),
    '$ etcdutl completion bash',
  ].map((text) => ({ file: 'utilities.txt', text, reason: 'help and completion have their own texts' })),
];
