import type { Explanation } from 'quorate/config';
import type { Program } from './command-line/command.ts';
import { tellPerson } from './command-line/tell-person.ts';

/** The usual error messages, most of which are etcd's, each with what a person should do. The first match counts. */
const advice: readonly (readonly [RegExp, string])[] = [
  // Files and addresses
  [/no such file or directory\)?$/, 'Check the path. A relative path begins in the current directory.'],
  [/is a directory|on a directory|^\.: resource busy/, 'Name a file, not a directory.'],
  [/not a directory|file already exists/, 'The path leads to a file. Name a directory.'],
  [
    /(?<!etcdserver): permission denied/,
    'Choose a path or a port that this user may use, or change the owner of the path.',
  ],
  [/address already in use|^port \d+ .* is in use/, 'Stop that program, or choose another port.'],
  [/ is in use by /, 'Stop that program, or choose another --data-dir.'],
  [/cannot assign requested address/, 'Listen on an address of this machine, or on 0.0.0.0.'],
  [
    /invalid listen-addr|failed to validate listen address/,
    'Write --listen-addr as host:port, such as 127.0.0.1:23790.',
  ],
  [/should not resolve to the gateway listen addr/, 'Give --listen-addr another port than the endpoints have.'],
  [
    /URL scheme must be|URL address does not have|in URL cannot contain colon|URL must not contain a path/,
    'Write each URL with a scheme and a port and without a path, such as http://10.0.0.1:2380.',
  ],
  [/KeyFile and CertFile must both be present/, 'Give both the certificate and its key.'],
  [
    /^invalid database$/,
    'Name a file that "ctl snapshot save" has written, or the file member/snap/db of a data directory.',
  ],
  [
    /snapshot missing hash/,
    'Name a file that "ctl snapshot save" has written. A copy of member/snap/db needs --skip-hash-check.',
  ],
  [/there is no backup in/, 'Set --from to the value that "backup run" had for --to.'],
  // The settings of a member
  [
    /--advertise-client-urls is required/,
    'Add --advertise-client-urls with the URL at which clients reach this member.',
  ],
  [
    /expected IP in URL for binding/,
    'Listen on an IP address or on 0.0.0.0, and put the name into the advertised URL.',
  ],
  [/has default=http:\/\/localhost:2380 but/, 'Set --name, or put the peer URL of this member into --initial-cluster.'],
  [/couldn't find local name/, 'Set --name to one of the names in --initial-cluster.'],
  [
    /--initial-cluster has .* but missing from .* \(len\(/,
    'The name of this member is in --initial-cluster more often than the member has peer URLs. Give each member its own name.',
  ],
  [
    /but missing from --initial-/,
    'Give this member the same URL in --initial-cluster and --initial-advertise-peer-urls.',
  ],
  [
    /cannot fetch cluster info from peer urls/,
    'The data directory is empty, and no other member in --initial-cluster responds. If this member had data, check --data-dir and its mount.\n' +
      'To join, list all current members in --initial-cluster, and start them. Use --initial-cluster-state=new only if the cluster has never run.',
  ],
  [
    /illegal v2store content/,
    'The directory has keys of the v2 API, which Quorate lacks. Start etcd again with --enable-v2 and --snapshot-count=1, copy these keys to the v3 API, and delete them. Then write any v3 key twice.',
  ],
  [
    /error parsing CompactionRetention/,
    'Set --auto-compaction-retention to a duration such as 30m or 24h, or to a number.',
  ],
  [/--election-timeout\[.* at least/, 'Raise --election-timeout, or lower --heartbeat-interval.'],
  [/multiple discovery or bootstrap flags/, 'Remove all but one of these flags.'],
  // Rejected requests
  [/key is not provided/, 'A key must not be empty. To select all keys, use "" with --prefix.'],
  [/is a future revision/, '"get KEY -w fields" shows the current revision.'],
  [
    /requested lease not found/,
    'Use the ID that "lease grant SECONDS" prints. "lease list" shows the leases that are alive.',
  ],
  [/member not found|bad leader transferee/, 'Use the hexadecimal ID in the first column of "member list".'],
  [/no leader endpoint given/, 'Add the leader to --endpoints. "endpoint status --cluster" shows which member leads.'],
  [/member peer urls not provided/, 'Add --peer-urls with the URL at which the other members reach this member.'],
  [
    /Peer URLs already exists|member ID already exist/,
    'A member already has this peer URL. "member list" shows that member.',
  ],
  [
    /etcdserver: unhealthy cluster|not enough started members/,
    'Start all members, and wait five seconds. Remove a dead member before you add a new one.',
  ],
  [/too many learner members/, 'Promote or remove a learner first.'],
  [/which is in sync with leader/, 'Start the learner, wait until it has the data, and repeat the command.'],
  [/downgrade target version/, 'Name the previous minor version, such as 3.6.'],
  [/not multiple \[/, 'Name one member in --endpoints.'],
  [/user name not found/, '"user list" shows the users, and "user add NAME" adds one.'],
  [/role name not found/, '"role list" shows the roles, and "role add NAME" adds one.'],
  [/root user does not exist/, 'Run "user add root" first.'],
  [
    /invalid user ID or password/,
    'Check --user and the password. An administrator can set a password with "user passwd NAME".',
  ],
  // Values
  [/invalid permission type/, 'Use read, write or readwrite.'],
  [/unsupported output format/, 'Use -w with simple, json, fields, table or protobuf.'],
  [/not supported as output format/, 'This command does not have that format. Leave out -w.'],
  [/--count-only is only for/, 'Add -w fields.'],
  [/unknown consistency flag/, 'Use l for a linearizable read, or s for a serializable read.'],
  [/bad sort order/, 'Use ASCEND or DESCEND.'],
  [/bad sort target/, 'Use CREATE, KEY, MODIFY, VALUE or VERSION.'],
  [/unknown load option/, 'Use s, m, l or xl.'],
  [/no proposal argument/, 'Add a proposal to become a candidate, or --listen to observe the election.'],
  [/malformed comparison|invalid txn|^EOF$/, '"txn --help" shows the three parts of a transaction.'],
  [/--mark-compacted required/, 'Give both --bump-revision and --mark-compacted, or neither.'],
  [/data-dir .* not empty/, 'A restore needs a new directory. Choose another --data-dir.'],
];

/** Node.js writes `ENOENT: no such file or directory, open 'a.db'`. */
const nodeFileError = /\bE[A-Z]+: ([^,]+), (\w+)(?: '([^']*)')?(?: -> '([^']*)')?/;

/** Tells a person what is wrong and, if the error is a usual one, what to do. */
export function explainError(
  program: Pick<Program, 'stderr'>,
  message: string,
  explanation: Explanation = {},
  title = 'Error',
): void {
  const problem =
    explanation.problem ??
    message.replace(nodeFileError, (_, reason, call, path, target) => `${target ?? path ?? call}: ${reason}`);
  tellPerson(
    program,
    `${title}: ${problem}`,
    explanation.advice ?? advice.find(([pattern]) => pattern.test(problem))?.[1],
  );
}
