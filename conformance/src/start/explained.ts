import type { Explanations } from './log-summary.ts';
import type { Phase } from './phases.ts';

type Reasons = Explanations['ofReference'];

/** Lines of both servers that depend on the speed of the machine. */
const speed: Reasons = [
  [/^(?:warn|info) (?:apply request took too long|request stats|slow fdatasync|finished slow)/, 'a slow machine'],
  [/^warn (?:leader failed to send out heartbeat|the event loop was blocked)/, 'a slow machine'],
];

/** Lines of both servers that depend on the order of events between members. */
const orderOfMembers: Reasons = [
  [/^warn prober /, 'a probe of a member that starts or stops'],
  [/^warn waiting for ReadIndex response/, 'a change of the leader'],
  [
    /^warn (?:failed to reach the peer URL|failed to get version|failed to dial remote)/,
    'a member that starts or stops',
  ],
  [/^warn (?:lost|closed) TCP streaming connection/, 'either member may detect it first'],
  [
    /^warn (?:failed to find remote peer in cluster|failed to process Raft message)/,
    'either member may apply the change first',
  ],
  [/^warn (?:rejected Raft message from|rejected stream from remote peer)/, 'either member may apply the change first'],
  [/^warn (?:peer became inactive|dropped internal Raft message)/, 'either member may detect it first'],
  [/^info peer became active/, 'either member may detect it first'],
  [/^info (?:added new remote peer|removed remote peer)/, 'a message may arrive before the entry that adds its sender'],
  [/^(?:warn leadership transfer failed|info skipped leadership transfer; local)/, 'the order in which members stop'],
  [/^info initialized peer connections; fast-forwarding/, 'a message of a leader may arrive first'],
  [
    /^info (?:setting up initial|set initial|updating|updated) cluster version/,
    'the version may come from the log or from a snapshot',
  ],
  [/^error the member has been permanently removed/, 'another member may report the removal before the entry arrives'],
  [/^warn server error$/, 'another member may report the removal before the entry arrives'],
];

/** Lines of etcd 3.7.1 that Quorate does not log. */
const ofEtcd: Reasons = [
  [/^info (?:Opening|Opening bbolt) db/, 'bbolt logs it in addition to `opened backend db`, which Quorate logs too'],
  [
    /^info (?:bootstrapping (?:cluster|storage|raft)|Bootstrapping WAL from snapshot)$/,
    'Quorate starts in different steps',
  ],
  [
    /^info (?:constructed a snapshot from WAL record|Constructed a new raft snapshot)/,
    'etcd makes this snapshot from the v2 store, which Quorate does not have',
  ],
  [/^info Skipping snapshot backend$/, 'Quorate logs only snapshots that it installs'],
  [
    /^info (?:ignore already added member|ignored already updated member)$/,
    'etcd applies old entries also to the v2 store',
  ],
  [/^info resolved URL Host$/, 'Quorate does not log the addresses of a host name'],
  [/^info updated cluster version$/, 'etcd sets the version again from old entries after a restart'],
  [/^info cmux::serve$/, 'a connection multiplexer of Go'],
  [
    /^info (?:started|stopped) (?:HTTP pipelining|stream reader|stream writer|TCP streaming)/,
    'the start and end of a goroutine',
  ],
  [/^info set message encoder$/, 'Quorate does not log the message encoder'],
  [/^info started to purge file$/, 'Quorate logs a purge only when it removes files'],
  [/^info server has stopped; stopping (?:storage|cluster) version's monitor$/, 'the end of a goroutine'],
  [/^error setting up serving from embedded etcd failed\.$/, 'Go reports the end of a listener as an error'],
  [/^warn stopp(?:ing|ed) insecure grpc server due to error$/, 'Go reports the end of a listener as an error'],
  [
    /^(?:warn Failed to detect schema version|error failed to update storage version)$/,
    'the database is still empty; Quorate sets the version later',
  ],
];

/** Lines of Quorate that etcd does not log. */
const ofQuorate: Reasons = [
  [/^info recorded the instance of the cluster$/, 'etcd has no instance id'],
  [/^info the member is still starting$/, 'etcd does not report the progress of a long start'],
  [/^warn the leader has closed its connections/, 'a follower of etcd waits for the election timeout'],
  [/^warn a member is much slower than the others$/, 'etcd does not compare the speed of its members'],
];

const fields: Explanations['fields'] = [
  [/^info starting an etcd server$/, /^(?:git-sha|go-|max-cpu-)/, 'a field about Go'],
  [/^info starting an etcd server$/, /^local-address$/, 'a field of a feature gate that Quorate does not have'],
  [/^info starting an etcd server$/, /^discovery-/, 'Quorate logs these fields only with a discovery service'],
  [/^info started as single-node; fast-forwarding/, /^forward-/, 'Quorate starts an election immediately'],
];

/** Returns the reasons for lines and fields that only one server logs. */
export function explainedIn(phase: Phase): Explanations {
  const ofBoth = phase === 'joins, is started again, is removed' ? [...speed, ...orderOfMembers] : speed;
  return { ofReference: [...ofEtcd, ...ofBoth], ofUnderTest: [...ofQuorate, ...ofBoth], fields };
}
