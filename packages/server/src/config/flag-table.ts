import { legacyFlags } from './legacy-flags.ts';

/**
 * The parser, the environment, the configuration file, `--help` and the tests use this table. It has all flags of etcd
 * 3.4 to 3.7, and those that only Quorate has. The environment variable of a flag is `ETCD_` and its name in capitals
 * with `_` for `-`. Defaults are in the syntax of the flag. A new flag also needs a subject in
 * `flag-subjects.ts`.
 */
export type FlagKind = 'string' | 'bool' | 'int' | 'uint' | 'uint32' | 'duration' | 'urls' | 'origins' | 'list' | 'enum' | 'ignored';

export interface Flag {
  readonly name: string;
  /**
   * It has the groups and the key in the configuration file, joined by dots. It is empty if the file has no such key.
   */
  readonly fileKey: string;
  readonly kind: FlagKind;
  readonly values?: readonly string[];
  readonly default: string;
  /** Only versions of etcd before 3.7 have a flag that is `removed`. It is still accepted. */
  readonly status: 'normal' | 'deprecated' | 'hidden' | 'removed' | 'unsafe';
  /** Only Quorate has this flag. */
  readonly isQuorateOnly?: true;
  /** A repetition of the flag adds to its list. For other flags the last value counts, as in etcd. */
  readonly isRepeatable?: true;
  readonly meaning: string;
}

const ignoredFlags = ['cluster-active-size', 'cluster-remove-delay', 'cluster-sync-interval', 'config', 'force', 'max-result-buffer', 'max-retry-attempts', 'peer-heartbeat-interval', 'peer-election-timeout', 'retry-interval', 'snapshot', 'v', 'vv', 'test.coverprofile', 'test.outputdir'];

export const flags: readonly Flag[] = [
  { name: 'name', fileKey: 'name', kind: 'string', default: 'default', status: 'normal', meaning: 'Name of this member, as written in --initial-cluster. The member logs a warning if it uses the default name' },
  { name: 'data-dir', fileKey: 'data-dir', kind: 'string', default: '', status: 'normal', meaning: 'Directory for all data of the member; empty means NAME.etcd in the working directory' },
  { name: 'wal-dir', fileKey: 'wal-dir', kind: 'string', default: '', status: 'normal', meaning: 'Separate directory for the write-ahead log; empty means member/wal in the data directory' },
  { name: 'snapshot-count', fileKey: 'snapshot-count', kind: 'uint', default: '10000', status: 'normal', meaning: 'Number of applied Raft entries between two Raft snapshots on disk. 0 means the default' },
  { name: 'snapshot-catchup-entries', fileKey: 'snapshot-catchup-entries', kind: 'uint', default: '5000', status: 'normal', meaning: 'Number of Raft entries before a snapshot that stay in memory. With these entries, a slow follower can catch up without receiving the snapshot. 0 means the default' },
  { name: 'heartbeat-interval', fileKey: 'heartbeat-interval', kind: 'uint', default: '100', status: 'normal', meaning: 'Milliseconds between two heartbeats of the leader. This is also the length of a Raft tick. The value must be greater than 0' },
  { name: 'election-timeout', fileKey: 'election-timeout', kind: 'uint', default: '1000', status: 'normal', meaning: 'Milliseconds without a heartbeat after which a follower may start an election. The value must be at least 5 heartbeat intervals and at most 50000' },
  { name: 'initial-election-tick-advance', fileKey: 'initial-election-tick-advance', kind: 'bool', default: 'true', status: 'normal', meaning: 'At start, skip most of the first election timeout once peers are connected. A single-member cluster always skips this time' },
  { name: 'listen-peer-urls', fileKey: 'listen-peer-urls', kind: 'urls', default: 'http://localhost:2380', status: 'normal', meaning: 'URLs on which the member listens for other members. The host must be an IP address or localhost, except in unix and unixs URLs' },
  { name: 'listen-client-urls', fileKey: 'listen-client-urls', kind: 'urls', default: 'http://localhost:2379', status: 'normal', meaning: 'URLs on which the member listens for gRPC clients. These URLs also serve HTTP, unless --listen-client-http-urls is set' },
  { name: 'listen-client-http-urls', fileKey: 'listen-client-http-urls', kind: 'urls', default: '', status: 'normal', meaning: 'URLs that serve only HTTP clients. If this flag is set, --listen-client-urls serves only gRPC' },
  { name: 'listen-metrics-urls', fileKey: 'listen-metrics-urls', kind: 'urls', default: '', status: 'normal', meaning: 'Additional URLs that serve only metrics and health checks. An https URL needs --cert-file and --key-file' },
  { name: 'max-snapshots', fileKey: 'max-snapshots', kind: 'uint', default: '5', status: 'deprecated', meaning: 'How many .snap and .snap.db files to keep. 0 keeps all files' },
  { name: 'max-wals', fileKey: 'max-wals', kind: 'uint', default: '5', status: 'normal', meaning: 'How many WAL segments to keep. 0 keeps all segments' },
  { name: 'memory-mlock', fileKey: 'memory-mlock', kind: 'bool', default: 'false', status: 'normal', meaning: 'Lock the memory of the database' },
  { name: 'shutdown-delay', fileKey: 'shutdown-delay', kind: 'duration', default: '0s', status: 'normal', isQuorateOnly: true, meaning: 'How long a member that stops fails its readiness checks and still serves, so that load balancers move away' },
  { name: 'scrub-interval', fileKey: 'scrub-interval', kind: 'duration', default: '24h0m0s', status: 'normal', isQuorateOnly: true, meaning: 'How often the member reads its database and its log from the device, to find damage early; 0 means never' },
  { name: 'continue-after-damage', fileKey: 'continue-after-damage', kind: 'bool', default: 'false', status: 'normal', isQuorateOnly: true, meaning: 'If the only member of a cluster cannot heal its files, it salvages them and serves, although writes may be lost' },
  { name: 'memory-limit', fileKey: 'memory-limit', kind: 'string', default: '', status: 'normal', isQuorateOnly: true, meaning: 'Memory that the member may use, such as 512MiB. The member also keeps to the limit of its container' },
  { name: 'quota-backend-bytes', fileKey: 'quota-backend-bytes', kind: 'int', default: '0', status: 'normal', meaning: 'Size of the database at which the member raises the alarm NOSPACE; 0 means 2 GiB, and a negative value disables the quota. More than 8 GiB causes a warning' },
  { name: 'auto-disarm-nospace', fileKey: 'auto-disarm-nospace', kind: 'bool', default: 'false', status: 'normal', isQuorateOnly: true, meaning: 'Each member disarms its own NOSPACE alarm automatically once a tenth of its quota is free again' },
  {
    name: 'write-limits',
    fileKey: 'write-limits',
    kind: 'list',
    default: '',
    status: 'normal',
    isQuorateOnly: true,
    isRepeatable: true,
    meaning: "Limits for the writes of a user or to a prefix, as in 'name=events prefix=/events/ keys=100000, name=ci user=ci bytes=500MiB writes-per-second=50'. A limit only warns unless it has mode=enforce. In a configuration file, a limit may also be a map of these fields",
  },
  { name: 'backend-bbolt-freelist-type', fileKey: 'backend-bbolt-freelist-type', kind: 'string', default: '', status: 'normal', meaning: 'Has no effect. In etcd, selects the type of the bbolt freelist: array or map' },
  { name: 'backend-batch-interval', fileKey: 'backend-batch-interval', kind: 'duration', default: '0s', status: 'normal', meaning: 'Longest time that a write waits for the commit of the database; 0 means 600ms' },
  { name: 'backend-batch-limit', fileKey: 'backend-batch-limit', kind: 'int', default: '0', status: 'normal', meaning: 'Number of pending operations that cause a commit of the database; 0 means 100000' },
  { name: 'max-txn-ops', fileKey: 'max-txn-ops', kind: 'uint', default: '128', status: 'normal', meaning: 'Largest number of comparisons in a transaction, and of operations in each of its branches' },
  { name: 'max-request-bytes', fileKey: 'max-request-bytes', kind: 'uint', default: '1572864', status: 'normal', meaning: 'Largest Raft proposal in bytes. The gRPC server accepts messages up to this size plus 524288 bytes. A value above 10 MiB causes a warning' },
  { name: 'max-concurrent-streams', fileKey: 'max-concurrent-streams', kind: 'uint32', default: '4294967295', status: 'normal', meaning: 'HTTP/2 stream limit per client connection' },
  { name: 'grpc-keepalive-min-time', fileKey: 'grpc-keepalive-min-time', kind: 'duration', default: '5s', status: 'normal', meaning: 'Shortest allowed time between two pings of a client. The member disconnects a client that pings more often, with GOAWAY too_many_pings. 0 allows any rate of pings' },
  { name: 'grpc-keepalive-interval', fileKey: 'grpc-keepalive-interval', kind: 'duration', default: '2h0m0s', status: 'normal', meaning: 'Time after which the member pings an idle client. The value is used only if this flag and --grpc-keepalive-timeout are both greater than 0' },
  { name: 'grpc-keepalive-timeout', fileKey: 'grpc-keepalive-timeout', kind: 'duration', default: '20s', status: 'normal', meaning: 'How long the member waits for the answer to a ping before it closes the connection' },
  { name: 'socket-reuse-port', fileKey: 'socket-options.reuse-port', kind: 'bool', default: 'false', status: 'normal', meaning: 'Set the socket option SO_REUSEPORT on every listener' },
  { name: 'socket-reuse-address', fileKey: 'socket-options.reuse-address', kind: 'bool', default: 'false', status: 'normal', meaning: 'Set the socket option SO_REUSEADDR on every listener' },
  { name: 'raft-read-timeout', fileKey: '', kind: 'duration', default: '5s', status: 'normal', meaning: 'Read timeout of peer connections. The member raises a value below 5s to 5s, and logs this change' },
  { name: 'raft-write-timeout', fileKey: '', kind: 'duration', default: '5s', status: 'normal', meaning: 'Write timeout of peer connections. The member raises a value below 5s to 5s, and logs this change' },
  { name: 'enable-dashboard', fileKey: 'enable-dashboard', kind: 'bool', default: 'true', status: 'normal', isQuorateOnly: true, meaning: 'Serve the web dashboard at /dashboard/. The dashboard needs --enable-grpc-gateway' },
  { name: 'enable-grpc-gateway', fileKey: 'enable-grpc-gateway', kind: 'bool', default: 'true', status: 'normal', meaning: 'Serve the /v3/* JSON gateway' },
  { name: 'feature-gates', fileKey: 'feature-gates', kind: 'list', default: '', status: 'normal', meaning: 'Turns feature gates on or off, as in Name=true,Name=false' },
  { name: 'initial-advertise-peer-urls', fileKey: 'initial-advertise-peer-urls', kind: 'urls', default: 'http://localhost:2380', status: 'normal', meaning: "Peer URLs announced to other members; must match this member's entry in initial-cluster" },
  {
    name: 'initial-cluster',
    fileKey: 'initial-cluster',
    kind: 'string',
    default: 'default=http://localhost:2380',
    status: 'normal',
    meaning: 'Members of a new cluster, as NAME=PEER-URL pairs. Repeat a name to give a member several URLs. If you set --name but not this flag, the value is built from --name and --initial-advertise-peer-urls',
  },
  { name: 'initial-cluster-state', fileKey: 'initial-cluster-state', kind: 'enum', values: ['new', 'existing'], default: 'new', status: 'normal', meaning: 'Whether the member creates a new cluster or joins an existing cluster. The flag is ignored once the member has a WAL' },
  { name: 'initial-cluster-token', fileKey: 'initial-cluster-token', kind: 'string', default: 'etcd-cluster', status: 'normal', meaning: 'Text that is hashed into the member ids and the cluster id. Give each cluster its own token, so that members of different clusters cannot connect by accident' },
  { name: 'autopilot', fileKey: 'autopilot', kind: 'bool', default: 'false', status: 'normal', isQuorateOnly: true, meaning: 'Form, join and repair the cluster, and keep the database within its quota, without an operator' },
  { name: 'join', fileKey: 'join', kind: 'urls', default: '', status: 'normal', isQuorateOnly: true, meaning: 'Peer URLs of a running cluster. A member with an empty data directory joins that cluster. This flag needs --autopilot' },
  { name: 'join-token-file', fileKey: 'join-token-file', kind: 'string', default: '', status: 'normal', isQuorateOnly: true, meaning: 'File with a secret that all members share. With the secret, members can join or be replaced without peer certificates. This flag needs --autopilot' },
  {
    name: 'remove-dead-voters-after',
    fileKey: 'remove-dead-voters-after',
    kind: 'duration',
    default: '0s',
    status: 'normal',
    isQuorateOnly: true,
    meaning: 'Remove a voter that no member has reached for this time, once a replacement votes. 0 never removes a voter. Give all members the same value. This flag needs --autopilot',
  },
  { name: 'leader-priority', fileKey: 'leader-priority', kind: 'uint', default: '1', status: 'normal', isQuorateOnly: true, meaning: 'A member with a higher number is preferred as the leader. A member with the priority 0 campaigns last, and passes the leadership on' },
  { name: 'advertise-client-urls', fileKey: 'advertise-client-urls', kind: 'urls', default: 'http://localhost:2379', status: 'normal', meaning: 'Client URLs published in the member list. This flag is required if --listen-client-urls is set on the command line or in the environment' },
  { name: 'discovery-endpoints', fileKey: 'discovery-config.client.endpoints', kind: 'list', default: '', status: 'normal', meaning: 'v3 discovery: endpoints of the discovery cluster' },
  { name: 'discovery-token', fileKey: 'discovery-config.token', kind: 'string', default: '', status: 'normal', meaning: 'v3 discovery: token that identifies the new cluster. Set it together with --discovery-endpoints' },
  { name: 'discovery-dial-timeout', fileKey: 'discovery-config.client.dial-timeout', kind: 'duration', default: '2s', status: 'normal', meaning: 'v3 discovery: timeout for connecting to the discovery cluster' },
  { name: 'discovery-request-timeout', fileKey: 'discovery-config.client.request-timeout', kind: 'duration', default: '5s', status: 'normal', meaning: 'v3 discovery: timeout of each request' },
  { name: 'discovery-keepalive-time', fileKey: 'discovery-config.client.keepalive-time', kind: 'duration', default: '2s', status: 'normal', meaning: 'v3 discovery: time after which an idle connection is checked' },
  { name: 'discovery-keepalive-timeout', fileKey: 'discovery-config.client.keepalive-timeout', kind: 'duration', default: '6s', status: 'normal', meaning: 'v3 discovery: timeout of a keepalive check' },
  { name: 'discovery-insecure-transport', fileKey: 'discovery-config.client.secure.insecure-transport', kind: 'bool', default: 'true', status: 'normal', meaning: 'v3 discovery: connect without TLS' },
  { name: 'discovery-insecure-skip-tls-verify', fileKey: 'discovery-config.client.secure.insecure-skip-tls-verify', kind: 'bool', default: 'false', status: 'normal', meaning: 'v3 discovery: do not check the server certificate' },
  { name: 'discovery-cert', fileKey: 'discovery-config.client.secure.cert', kind: 'string', default: '', status: 'normal', meaning: 'v3 discovery client certificate' },
  { name: 'discovery-key', fileKey: 'discovery-config.client.secure.key', kind: 'string', default: '', status: 'normal', meaning: 'v3 discovery client key' },
  { name: 'discovery-cacert', fileKey: 'discovery-config.client.secure.cacert', kind: 'string', default: '', status: 'normal', meaning: 'v3 discovery CA bundle' },
  { name: 'discovery-user', fileKey: 'discovery-config.client.auth.username', kind: 'string', default: '', status: 'normal', meaning: 'v3 discovery user name' },
  { name: 'discovery-password', fileKey: 'discovery-config.client.auth.password', kind: 'string', default: '', status: 'normal', meaning: 'v3 discovery password' },
  { name: 'discovery-srv', fileKey: 'discovery-srv', kind: 'string', default: '', status: 'normal', meaning: 'DNS domain whose SRV records give the initial cluster' },
  { name: 'discovery-srv-name', fileKey: 'discovery-srv-name', kind: 'string', default: '', status: 'normal', meaning: 'Suffix of the SRV service names. The member appends a hyphen and this value to each name' },
  { name: 'discovery-fallback', fileKey: '', kind: 'enum', values: ['exit', 'proxy'], default: 'exit', status: 'normal', meaning: 'Left over from v2 discovery; has no effect' },
  { name: 'strict-reconfig-check', fileKey: 'strict-reconfig-check', kind: 'bool', default: 'true', status: 'normal', meaning: 'Refuse membership changes that would lose quorum' },
  { name: 'pre-vote', fileKey: 'pre-vote', kind: 'bool', default: 'true', status: 'normal', meaning: 'Before an election, ask whether a majority would vote, so that a member that was cut off does not disturb the leader' },
  { name: 'auto-compaction-mode', fileKey: 'auto-compaction-mode', kind: 'enum', values: ['periodic', 'revision'], default: 'periodic', status: 'normal', meaning: 'Whether --auto-compaction-retention is a time or a number of revisions' },
  {
    name: 'auto-compaction-retention',
    fileKey: 'auto-compaction-retention',
    kind: 'string',
    default: '0',
    status: 'normal',
    meaning: 'History to keep. In the mode periodic, the value is a duration such as 30m or 7d, or a number of hours. In the mode revision, the value is a number of revisions. 0 turns automatic compaction off',
  },
  { name: 'v2-deprecation', fileKey: 'v2-deprecation', kind: 'enum', values: ['not-yet', 'write-only', 'write-only-skip-check', 'write-only-drop-data', 'gone'], default: '', status: 'deprecated', meaning: 'In etcd, selects the deprecation stage of the v2 store. Quorate logs a warning and ignores the flag' },
  { name: 'cert-file', fileKey: 'client-transport-security.cert-file', kind: 'string', default: '', status: 'normal', meaning: 'Server certificate for client listeners' },
  { name: 'key-file', fileKey: 'client-transport-security.key-file', kind: 'string', default: '', status: 'normal', meaning: 'Key for --cert-file' },
  { name: 'client-cert-file', fileKey: 'client-transport-security.client-cert-file', kind: 'string', default: '', status: 'normal', meaning: 'Certificate that the member uses when it connects to its own client port. The default is --cert-file' },
  { name: 'client-key-file', fileKey: 'client-transport-security.client-key-file', kind: 'string', default: '', status: 'normal', meaning: 'Key for --client-cert-file. Set both flags or neither flag' },
  { name: 'client-cert-auth', fileKey: 'client-transport-security.client-cert-auth', kind: 'bool', default: 'false', status: 'normal', meaning: 'Require a verified client certificate and allow its CN to act as the user name. This flag needs --trusted-ca-file' },
  { name: 'client-crl-file', fileKey: 'clienttlsinfo.crlfile', kind: 'string', default: '', status: 'normal', meaning: 'Certificate revocation lists for client certificates, in PEM or DER. The member reads the file again when it changes' },
  { name: 'client-cert-allowed-hostname', fileKey: 'client-transport-security.allowed-hostname', kind: 'list', default: '', status: 'normal', meaning: 'Client certificate must be valid for one of these SAN names' },
  { name: 'trusted-ca-file', fileKey: 'client-transport-security.trusted-ca-file', kind: 'string', default: '', status: 'normal', meaning: 'CA bundle for client certificates. If this flag is set, clients must send a certificate, even without --client-cert-auth' },
  { name: 'auto-tls', fileKey: 'client-transport-security.auto-tls', kind: 'bool', default: 'false', status: 'normal', meaning: 'Generate a self-signed certificate for the client listeners' },
  { name: 'peer-cert-file', fileKey: 'peer-transport-security.cert-file', kind: 'string', default: '', status: 'normal', meaning: 'Certificate for incoming and outgoing peer connections' },
  { name: 'peer-key-file', fileKey: 'peer-transport-security.key-file', kind: 'string', default: '', status: 'normal', meaning: 'Key for --peer-cert-file' },
  { name: 'peer-client-cert-file', fileKey: 'peer-transport-security.client-cert-file', kind: 'string', default: '', status: 'normal', meaning: 'Certificate for outgoing peer connections, instead of --peer-cert-file' },
  { name: 'peer-client-key-file', fileKey: 'peer-transport-security.client-key-file', kind: 'string', default: '', status: 'normal', meaning: 'Key for --peer-client-cert-file' },
  { name: 'peer-client-cert-auth', fileKey: 'peer-transport-security.client-cert-auth', kind: 'bool', default: 'false', status: 'normal', meaning: 'Require verified certificates from peers. This flag needs --peer-trusted-ca-file' },
  { name: 'peer-trusted-ca-file', fileKey: 'peer-transport-security.trusted-ca-file', kind: 'string', default: '', status: 'normal', meaning: 'CA bundle that verifies peers, on incoming and outgoing connections' },
  { name: 'peer-auto-tls', fileKey: 'peer-transport-security.auto-tls', kind: 'bool', default: 'false', status: 'normal', meaning: 'Generate a self-signed certificate for peer connections. Members then do not verify the certificates of peers' },
  { name: 'self-signed-cert-validity', fileKey: 'self-signed-cert-validity', kind: 'uint', default: '1', status: 'normal', meaning: 'Years for which generated certificates are valid. On the command line, 0 is an error. In a configuration file, 0 means 1' },
  { name: 'peer-crl-file', fileKey: 'peertlsinfo.crlfile', kind: 'string', default: '', status: 'normal', meaning: 'Certificate revocation lists for peer certificates, in PEM or DER' },
  { name: 'peer-cert-allowed-cn', fileKey: 'peer-transport-security.allowed-cn', kind: 'list', default: '', status: 'normal', meaning: 'The common name (CN) of a peer certificate must be one of these names' },
  { name: 'peer-cert-allowed-hostname', fileKey: 'peer-transport-security.allowed-hostname', kind: 'list', default: '', status: 'normal', meaning: 'Peer certificate must be valid for one of these SAN names. Do not combine this flag with --peer-cert-allowed-cn' },
  { name: 'peer-skip-client-san-verification', fileKey: 'peer-transport-security.skip-client-san-verification', kind: 'bool', default: 'false', status: 'normal', meaning: 'Do not compare the remote address of a peer with the SANs of its certificate' },
  { name: 'cipher-suites', fileKey: 'cipher-suites', kind: 'list', default: '', status: 'normal', meaning: 'TLS 1.2 cipher suites for client and peer listeners, named as in Go. Do not combine this flag with --tls-min-version=TLS1.3' },
  { name: 'tls-min-version', fileKey: 'tls-min-version', kind: 'string', default: 'TLS1.2', status: 'normal', meaning: 'Lowest accepted TLS version' },
  { name: 'tls-max-version', fileKey: 'tls-max-version', kind: 'string', default: '', status: 'normal', meaning: 'Highest accepted TLS version' },
  { name: 'cors', fileKey: 'cors', kind: 'origins', default: '', status: 'normal', meaning: 'Origins whose web pages may use the member, such as https://app.example.com. Empty allows only the dashboard of the member. * allows every web page, as etcd does by default' },
  { name: 'host-whitelist', fileKey: 'host-whitelist', kind: 'list', default: '*', status: 'normal', meaning: 'Host header names accepted on HTTP requests without TLS. * or an empty list allows any name, but a browser may only use a name that the member knows' },
  { name: 'auth-token', fileKey: 'auth-token', kind: 'string', default: 'simple', status: 'normal', meaning: 'Type of the authentication tokens: simple, or jwt with options in the form jwt,key=value,key=value' },
  { name: 'initial-auth', fileKey: 'initial-auth', kind: 'bool', default: 'false', status: 'normal', isQuorateOnly: true, meaning: 'A new cluster creates the user root and enables authentication before it serves a client. Without a password file, root needs a client certificate' },
  { name: 'initial-root-password-file', fileKey: 'initial-root-password-file', kind: 'string', default: '', status: 'normal', isQuorateOnly: true, meaning: 'File with the first password of root. This flag implies --initial-auth. An existing cluster does not read the file' },
  { name: 'bcrypt-cost', fileKey: 'bcrypt-cost', kind: 'uint', default: '10', status: 'normal', meaning: 'bcrypt work factor for passwords. If the value is out of range, the member logs a warning and uses 10' },
  { name: 'auth-token-ttl', fileKey: 'auth-token-ttl', kind: 'uint', default: '300', status: 'normal', meaning: 'Seconds after which an unused simple token expires; 0 means 300' },
  { name: 'audit-log', fileKey: 'audit-log', kind: 'string', default: '', status: 'normal', isQuorateOnly: true, meaning: 'Output of the audit log: a file, stdout or stderr. The member writes one line of JSON for each request' },
  { name: 'count-load', fileKey: 'count-load', kind: 'bool', default: 'true', status: 'normal', isQuorateOnly: true, meaning: 'Count the requests by client, method and key prefix, for quorate ctl top and the dashboard' },
  { name: 'enable-pprof', fileKey: 'enable-pprof', kind: 'bool', default: 'false', status: 'normal', meaning: 'Serve /debug/pprof/ on the client URLs. --log-level=debug also enables these pages' },
  { name: 'metrics', fileKey: 'metrics', kind: 'enum', values: ['basic', 'extensive'], default: 'basic', status: 'normal', meaning: 'Level of detail of the metrics. The value extensive adds a histogram of the duration of gRPC calls. Any other value means basic' },
  { name: 'enable-distributed-tracing', fileKey: 'enable-distributed-tracing', kind: 'bool', default: 'false', status: 'normal', meaning: 'Export OpenTelemetry spans by OTLP/gRPC without TLS' },
  { name: 'distributed-tracing-address', fileKey: 'distributed-tracing-address', kind: 'string', default: 'localhost:4317', status: 'normal', meaning: 'Address of the OpenTelemetry (OTLP) collector; with https:// in front, the connection uses TLS' },
  { name: 'distributed-tracing-service-name', fileKey: 'distributed-tracing-service-name', kind: 'string', default: 'etcd', status: 'normal', meaning: 'Value of the OpenTelemetry resource attribute service.name' },
  { name: 'distributed-tracing-instance-id', fileKey: 'distributed-tracing-instance-id', kind: 'string', default: '', status: 'normal', meaning: 'Value of the OpenTelemetry resource attribute service.instance.id. An empty value omits the attribute' },
  { name: 'distributed-tracing-sampling-rate', fileKey: 'distributed-tracing-sampling-rate', kind: 'int', default: '0', status: 'normal', meaning: 'Number of spans to sample per million. With 0, the member samples a span only if the caller has sampled the parent span' },
  { name: 'logger', fileKey: 'logger', kind: 'enum', values: ['zap'], default: 'zap', status: 'normal', meaning: 'Type of the logger. Only zap exists, and the value capnslog also means zap' },
  { name: 'log-outputs', fileKey: 'log-outputs', kind: 'list', default: 'default', status: 'normal', meaning: 'Outputs of the log: default, stderr, stdout, systemd/journal or file paths. The value default means stderr, and cannot be combined with other outputs. /dev/null discards all lines' },
  { name: 'log-level', fileKey: 'log-level', kind: 'enum', values: ['debug', 'info', 'warn', 'error', 'panic', 'fatal'], default: 'info', status: 'normal', meaning: 'Lowest level that is logged; in a terminal the default is warn' },
  { name: 'log-format', fileKey: 'log-format', kind: 'enum', values: ['json', 'console'], default: 'json', status: 'normal', meaning: 'Format of the log lines; in a terminal the default is a short format for people' },
  { name: 'enable-log-rotation', fileKey: 'enable-log-rotation', kind: 'bool', default: 'false', status: 'normal', meaning: 'Rotate the log file. --log-outputs must contain exactly one file' },
  {
    name: 'log-rotation-config-json',
    fileKey: 'log-rotation-config-json',
    kind: 'string',
    default: '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    status: 'normal',
    meaning: 'Settings of log rotation. maxsize is the size of a file in megabytes, maxage is the age of old files in days, and maxbackups is the number of old files. localtime uses local time in file names. compress compresses old files with gzip',
  },
  { name: 'warning-unary-request-duration', fileKey: 'warning-unary-request-duration', kind: 'duration', default: '300ms', status: 'normal', meaning: "Log 'request stats' as a warning for each unary RPC that takes longer than this time. 0 means 300ms" },
  { name: 'corrupt-check-time', fileKey: 'corrupt-check-time', kind: 'duration', default: '0s', status: 'normal', meaning: 'Period at which the leader compares KV hashes of all members; 0 turns the check off' },
  { name: 'compact-hash-check-time', fileKey: 'compact-hash-check-time', kind: 'duration', default: '1m0s', status: 'normal', meaning: 'Interval at which the leader compares the hashes that members compute during compaction. The check needs the feature gate CompactHashCheck. The value must be greater than 0' },
  { name: 'compaction-batch-limit', fileKey: 'compaction-batch-limit', kind: 'int', default: '0', status: 'normal', meaning: 'Revisions scanned per compaction batch; 0 means 1000' },
  { name: 'compaction-sleep-interval', fileKey: 'compaction-sleep-interval', kind: 'duration', default: '0s', status: 'normal', meaning: 'Pause between compaction batches; 0 means 10ms' },
  {
    name: 'watch-progress-notify-interval',
    fileKey: 'watch-progress-notify-interval',
    kind: 'duration',
    default: '0s',
    status: 'normal',
    meaning: 'Time between progress notifications of an idle watch. The member adds a random delay of up to 10%. 0 means 10m. The member raises a value below 100ms to 100ms, and logs a warning',
  },
  { name: 'warning-apply-duration', fileKey: 'warning-apply-duration', kind: 'duration', default: '100ms', status: 'normal', meaning: "Log 'apply request took too long' when applying a request takes longer than this time" },
  { name: 'bootstrap-defrag-threshold-megabytes', fileKey: 'bootstrap-defrag-threshold-megabytes', kind: 'uint', default: '0', status: 'normal', meaning: 'Defragment at the start if that frees at least this many megabytes; 0 turns this off' },
  { name: 'max-learners', fileKey: 'max-learners', kind: 'int', default: '1', status: 'normal', meaning: 'Largest number of learners in the cluster' },
  { name: 'downgrade-check-time', fileKey: 'downgrade-check-time', kind: 'duration', default: '5s', status: 'normal', meaning: 'How often the leader checks whether a running downgrade finished; 0 turns the check off' },
  { name: 'force-new-cluster', fileKey: 'force-new-cluster', kind: 'bool', default: 'false', status: 'unsafe', meaning: 'Start a single-member cluster from an existing data directory, and remove all other members' },
  { name: 'unsafe-no-fsync', fileKey: 'unsafe-no-fsync', kind: 'bool', default: 'false', status: 'unsafe', meaning: 'Never sync the log and the database to disk. A power loss can then lose acknowledged writes' },
  { name: 'config-file', fileKey: '', kind: 'string', default: '', status: 'normal', meaning: 'Configuration file in YAML or JSON. If this flag is set, the member ignores other flags and environment variables, and refuses those that restrict access' },
  { name: 'check-config', fileKey: '', kind: 'bool', default: 'false', status: 'normal', isQuorateOnly: true, meaning: 'Check the settings and the files that they name, and exit without a start. The exit status is 1 if the member could not start' },
  { name: 'version', fileKey: '', kind: 'bool', default: 'false', status: 'normal', meaning: 'Print the version and exit with status 0. The member ignores the variable ETCD_VERSION, and logs a warning if it is set' },
  ...ignoredFlags.map((name): Flag => ({ name, fileKey: '', kind: 'ignored', default: '', status: 'hidden', meaning: 'Accepted for old command lines and test harnesses and ignored without output' })),
  ...legacyFlags.map(({ effect: _effect, ...flag }): Flag => ({ fileKey: flag.name, default: '', status: 'removed', meaning: '', ...flag })),
];

/** Only the configuration file has these settings. They have no flag and no environment variable. */
export const fileOnlySettings: readonly Flag[] = [
  { name: 'client-cert-allowed-cn', fileKey: 'client-transport-security.allowed-cn', kind: 'list', default: '', status: 'normal', meaning: 'The common name (CN) of a client certificate must be one of these names' },
  { name: 'client-skip-client-san-verification', fileKey: 'client-transport-security.skip-client-san-verification', kind: 'bool', default: 'false', status: 'normal', meaning: 'Has no effect, because client listeners never compare the SANs of a certificate with the address of the client' },
];

export interface FeatureGate {
  readonly name: string;
  readonly default: boolean;
  readonly stage: 'alpha' | 'beta';
  readonly meaning: string;
}

export const featureGates: readonly FeatureGate[] = [
  { name: 'AllAlpha', default: false, stage: 'alpha', meaning: 'Sets every alpha gate that is not set by name' },
  { name: 'AllBeta', default: false, stage: 'beta', meaning: 'Sets every beta gate that is not set by name' },
  { name: 'CompactHashCheck', default: false, stage: 'alpha', meaning: 'The leader periodically compares its compaction hashes with the hashes of the followers. If the hashes differ, the leader raises the alarm CORRUPT' },
  { name: 'FastLeaseKeepAlive', default: true, stage: 'beta', meaning: 'Has no effect. In etcd, lease renewal on the leader does not wait for the applied index to catch up' },
  { name: 'InitialCorruptCheck', default: false, stage: 'alpha', meaning: 'A member that starts with data compares its KV hash with the hashes of its peers before it serves clients. If the hashes differ, the start fails' },
  { name: 'LeaseCheckpoint', default: false, stage: 'alpha', meaning: 'The leader replicates the remaining TTLs of leases every 5 minutes, so that a leader change does not reset the TTLs' },
  { name: 'LeaseCheckpointPersist', default: false, stage: 'alpha', meaning: 'Store the checkpointed TTLs in the database. From cluster version 3.6 on, members always store them. The start fails if this gate is on and LeaseCheckpoint is off' },
  { name: 'PriorityRequest', default: false, stage: 'alpha', meaning: 'An overloaded member still accepts some requests, such as LeaseRevoke, instead of rejecting them with the error "too many requests"' },
  { name: 'SetMemberLocalAddr', default: false, stage: 'alpha', meaning: 'Has no effect. In etcd, outgoing peer connections use the first non-loopback IP address in --initial-advertise-peer-urls as their source address' },
  { name: 'StopGRPCServiceOnDefrag', default: false, stage: 'alpha', meaning: 'The gRPC health service reports NOT_SERVING while the member defragments its database' },
  { name: 'TxnModeWriteWithSharedBuffer', default: true, stage: 'beta', meaning: 'Has no effect. In etcd, the read-only part of a write transaction uses the shared read buffer' },
];
