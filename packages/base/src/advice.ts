const startMember = 'Is the member running? Name its client address with --endpoints.';
// A template literal inside the table would keep bundlers from removing the table where it is unused.
const startListener = `Nothing listens there. ${startMember}`;
const nameDirectory = 'The path leads to a file. Name a directory.';
const useMemberId = 'Use the hexadecimal ID in the first column of "member list".';
const memberExists = 'A member already has this peer URL. "member list" shows that member.';
const startMembers = 'Start all members, and wait five seconds. Remove a dead member before you add a new one.';
const reduceLearners = 'Promote or remove a learner first.';
const namePreviousVersion = 'Name the previous minor version, such as 3.6.';

/**
 * Tells a person what to do about an error. A key is a code of Node.js, the symbol of an error of etcd's API, or the
 * code or the reason of a `CodedError`. No message chooses advice, because a message can contain the texts of users.
 */
export const advice = {
  // Files and addresses
  ENOENT: 'Check the path. A relative path begins in the current directory.',
  EISDIR: 'Name a file, not a directory.',
  ENOTDIR: nameDirectory,
  'disk/exists': nameDirectory,
  EEXIST: nameDirectory,
  EACCES: 'Choose a path or a port that this user may use, or change the owner of the path.',
  EADDRINUSE: 'Stop that program, or choose another port.',
  EADDRNOTAVAIL: 'Listen on an address of this machine, or on 0.0.0.0.',
  'datadir/locked': 'Stop that program, or choose another --data-dir.',
  'listen/address': 'Write --listen-addr as host:port, such as 127.0.0.1:23790.',
  'gateway/loop': 'Give --listen-addr another port than the endpoints have.',
  'config/url': 'Write each URL with a scheme and a port and without a path, such as http://10.0.0.1:2380.',
  'tls/half-pair': 'Give both the certificate and its key.',
  'utl/database': 'Name a file that "ctl snapshot save" has written, or the file member/snap/db of a data directory.',
  'restore/no-checksum':
    'Name a file that "ctl snapshot save" has written. A copy of member/snap/db needs --skip-hash-check.',
  'restore/data-dir': 'A restore needs a new directory. Choose another --data-dir.',
  'backup/empty': 'Name the location that "backup run" had in --to.',
  // The settings of a member
  'config/advertise': 'Add --advertise-client-urls with the URL at which clients reach this member.',
  'config/bind': 'Listen on an IP address or on 0.0.0.0, and put the name into the advertised URL.',
  'config/retention': 'Set --auto-compaction-retention to a duration such as 30m or 7d, or to a number.',
  'config/election': 'Raise --election-timeout, or lower --heartbeat-interval.',
  'config/bootstrap': 'Remove all but one of these flags.',
  'bootstrap/default-member': 'Set --name, or put the peer URL of this member into --initial-cluster.',
  'bootstrap/name': 'Set --name to one of the names in --initial-cluster.',
  'bootstrap/repeated-name':
    'The name of this member is in --initial-cluster more often than the member has peer URLs. Give each member its own name.',
  'bootstrap/peer-url': 'Give this member the same URL in --initial-cluster and --initial-advertise-peer-urls.',
  'bootstrap/no-cluster':
    'The data directory is empty, and no other member in --initial-cluster responds. If this member had data, check --data-dir and its mount.\nTo join, list all current members in --initial-cluster, and start them. Use --initial-cluster-state=new only if the cluster has never run.',
  'membership/v2-keys':
    'The directory has keys of the v2 API, which Quorate lacks. Start etcd again with --enable-v2 and --snapshot-count=1, copy these keys to the v3 API, and delete them. Then write any v3 key twice.',
  'membership/too-many-learners': reduceLearners,
  // Connections. If endpoints fail for different reasons, the first of these rows counts.
  'connection/refused': startListener,
  'connection/all-refused': startMember,
  'connection/unknown-host': 'The name of the host is unknown. Check --endpoints.',
  'connection/no-route': 'The host does not respond. Check --endpoints and the firewall.',
  'tls/plain': 'The server expects no TLS. Use an endpoint with http://.',
  'tls/authority':
    "The certificate of the server is not signed by a known authority. Name the authority's certificate with --cacert.",
  'tls/dates': 'The certificate of the server is not valid now. Renew it, or check the clock.',
  'tls/name': 'The certificate of the server is for another name. Use that name in --endpoints.',
  'tls/client': 'The server wants a certificate of this client: --cert and --key.',
  'connection/http1':
    'This port does not serve clients. Set --endpoints to a client port of the member (usually 2379), not to its peer port (2380).',
  'connection/closed':
    'If the server uses TLS, the endpoint must begin with https://. It may also want a valid --cert and --key.',
  'tls/closed': 'The member may want a valid certificate of this client: --cert and --key.',
  // The dashboard has already said that the TLS handshake failed.
  'dashboard/tls/plain': 'The member does not seem to use TLS: try http:// in --endpoints.',
  'dashboard/tls/authority': 'Name the authority of the member with --cacert.',
  'dashboard/tls/dates': 'Check the dates of the certificate and the clock of this computer.',
  'dashboard/tls/name': 'Use a name of the certificate in --endpoints.',
  'dashboard/tls/client': 'The member wants a client certificate that it trusts: check --cert and --key.',
  'dashboard/tls/rejected': 'Replace the certificate of the member or of its authority.',
  // Rejected requests
  ErrGRPCEmptyKey: 'A key must not be empty. To select all keys, use "" with --prefix.',
  ErrGRPCFutureRev: '"get KEY -w fields" shows the current revision.',
  ErrGRPCCompacted: 'Older revisions are gone. Leave out --rev to read the current state.',
  ErrGRPCNoSpace: 'The database has reached its quota. Run "free-space".',
  ErrGRPCRequestTooLarge:
    'The server has a limit, --max-request-bytes. Write the value in parts, or keep it elsewhere.',
  ErrGRPCLeaseNotFound: 'Use the ID that "lease grant SECONDS" prints. "lease list" shows the leases that are alive.',
  ErrGRPCMemberNotFound: useMemberId,
  ErrGRPCBadLeaderTransferee: useMemberId,
  ErrGRPCPeerURLExist: memberExists,
  ErrGRPCMemberExist: memberExists,
  ErrGRPCUnhealthy: startMembers,
  ErrGRPCMemberNotEnoughStarted: startMembers,
  ErrGRPCTooManyLearners: reduceLearners,
  ErrGRPCLearnerNotReady: 'Start the learner, wait until it has the data, and repeat the command.',
  ErrGRPCWrongDowngradeVersionFormat: namePreviousVersion,
  ErrGRPCInvalidDowngradeTargetVersion: namePreviousVersion,
  ErrGRPCUserEmpty: 'The cluster has users. Say who you are: --user NAME.',
  ErrGRPCPermissionDenied:
    'A role of the user needs a permission: role grant-permission ROLE readwrite KEY, and user grant-role USER ROLE.',
  ErrGRPCUserNotFound: '"user list" shows the users, and "user add NAME" adds one.',
  ErrGRPCRoleNotFound: '"role list" shows the roles, and "role add NAME" adds one.',
  ErrGRPCRootUserNotExist: 'Run "user add root" first.',
  ErrGRPCAuthFailed: 'Check --user and the password. An administrator can set a password with "user passwd NAME".',
  // The arguments of the tools
  'ctl/no-leader': 'Add the leader to --endpoints. "endpoint status --cluster" shows which member leads.',
  'ctl/peer-urls': 'Add --peer-urls with the URL at which the other members reach this member.',
  'ctl/one-endpoint': 'Name one member in --endpoints.',
  'ctl/permission': 'Use read, write or readwrite.',
  'ctl/format': 'Use -w with simple, json, fields, table or protobuf.',
  'ctl/other-format': 'This command does not have that format. Leave out -w.',
  'ctl/count-only': 'Add -w fields.',
  'ctl/consistency': 'Use l for a linearizable read, or s for a serializable read.',
  'ctl/sort-order': 'Use ASCEND or DESCEND.',
  'ctl/sort-target': 'Use CREATE, KEY, MODIFY, VALUE or VERSION.',
  'ctl/load': 'Use s, m, l or xl.',
  'ctl/proposal': 'Add a proposal to become a candidate, or --listen to observe the election.',
  'ctl/txn': '"txn --help" shows the three parts of a transaction.',
  'utl/bump': 'Give both --bump-revision and --mark-compacted, or neither.',
};

/** Tells why something has failed, more exactly than the code of a `CodedError`. Not every reason has advice. */
export type Reason = keyof typeof advice | 'connection/timeout' | 'tls/rejected' | 'usage';

const hasAdvice = (key: unknown): key is keyof typeof advice => typeof key === 'string' && Object.hasOwn(advice, key);

/** Returns the advice with this key, if the table has one. */
export const adviceFor = (key: string | undefined): string | undefined => (hasAdvice(key) ? advice[key] : undefined);

/** Returns the key of the advice for an error, or else for the first of its causes that has advice. */
export function reasonOf(error: unknown): Reason | undefined {
  if (!(error instanceof Error)) return undefined;
  const { reason, symbol, code, cause } = error as Error & Record<string, unknown>;
  return [reason, symbol, code].find(hasAdvice) ?? reasonOf(cause);
}

const connectionReasons: readonly (readonly [code: RegExp, Reason])[] = [
  [/^ECONNREFUSED$/, 'connection/refused'],
  [/^(?:ENOTFOUND|EAI_AGAIN)$/, 'connection/unknown-host'],
  [/^(?:ETIMEDOUT|EHOSTUNREACH|ENETUNREACH)$/, 'connection/no-route'],
  [/wrong.version.number|packet.length.too.long|ssl3_get_record/i, 'tls/plain'],
  [/alert.(?:\w+.)?(?:certificate|unknown.ca|handshake.failure)/i, 'tls/client'],
  [/SELF_SIGNED|UNABLE_TO_(?:GET|VERIFY)|CERT_SIGNATURE/, 'tls/authority'],
  [/^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)$/, 'tls/dates'],
  [/ALTNAME_INVALID/, 'tls/name'],
  [/^CERT_REJECTED$/, 'tls/rejected'],
];

/** Returns why a socket of Node.js has failed. */
export function connectionReasonOf(error: Error): Reason | undefined {
  const { code = '', syscall } = error as { code?: string; syscall?: string };
  // Without a system call, the peer has only ended the TLS handshake.
  if (code === 'ECONNRESET' && syscall !== undefined) return 'connection/closed';
  // These codes do not always name the reason of OpenSSL. Their messages contain no host name.
  const text = /^(?:EPROTO$|ERR_SSL_)/.test(code) ? `${code} ${error.message}` : code;
  return connectionReasons.find(([pattern]) => pattern.test(text))?.[1];
}
