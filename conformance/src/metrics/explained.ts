type Explanation = readonly [pattern: RegExp, reason: string];

/** Metrics that only one server has, with the reason. */
export const explained: readonly Explanation[] = [
  [/^go_/, 'runtime metrics of Go'],
  [/^nodejs_/, 'runtime metrics of Node.js'],
  [/^quorate_/, 'metrics of Quorate'],
];

/** Series whose labels may differ, with the reason. */
export const explainedSeries: readonly Explanation[] = [
  [/^grpc_server_.*\{.*grpc_service="quorate\.Load"/, 'a service of Quorate'],
  [/^etcd_server_go_version\{/, 'Quorate reports the version of Node.js'],
  [
    /^grpc_server_.*\{.*grpc_service="(?:v3lockpb\.Lock|v3electionpb\.Election)"/,
    'Quorate exposes zeros before the first use',
  ],
  [
    /^etcd_server_(?:request|apply)_duration_seconds\{.*Cluster(?:MemberAttr|Version)Set/,
    'a single member does not propose it again',
  ],
];

/** The same for etcd 3.4, which has older versions of the metrics. */
export const explainedSince34: readonly Explanation[] = [
  [/^etcd_debugging_mvcc_db_compaction_last$/, 'newer than 3.4'],
  [/^etcd_debugging_mvcc_db_total_size_in_bytes$/, 'removed after 3.4; now etcd_mvcc_db_total_size_in_bytes'],
  [/^etcd_debugging_mvcc_(?:delete|put|range|txn)_total$/, 'removed after 3.4; now etcd_mvcc_…'],
  [/^etcd_debugging_store_(?:reads|writes)_total$/, 'removed after 3.4, with the v2 store'],
  [/^etcd_debugging_server_(?:alarms$|watch_send_loop_)/, 'newer than 3.4'],
  [/^etcd_disk_wal_write_duration_seconds$/, 'newer than 3.4'],
  [/^etcd_network_known_peers$/, 'a single member exposes it since 3.5'],
  [/^etcd_server_(?:apply|range|request)_duration_seconds$/, 'newer than 3.4'],
  [/^etcd_server_feature_enabled$/, 'newer than 3.4, like feature gates'],
  [/^etcd_server_healthchecks?(?:_total)?$/, 'newer than 3.4, like the health probes'],
  [/^process_network_(?:receive|transmit)_bytes_total$/, 'newer than 3.4, in the Prometheus client of Go'],
];

export const explainedSeriesSince34: readonly Explanation[] = [
  [/^etcd_(?:cluster|server)_version\{/, 'versions differ'],
  [/^grpc_server_.*\{.*grpc_method="(?:AuthStatus|Downgrade|List|RangeStream)"/, 'newer than 3.4'],
];
