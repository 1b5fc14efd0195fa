// Settings of the generator that are not in the .proto files.

// 64-bit fields with these names contain ids and are read as bigint. All others (revisions, terms, indexes, sizes …)
// are numbers that must be safe integers. Expiration and Time are nanoseconds since 1970, which a number cannot
// represent exactly.
export const bigintFields = new Set([
  'cluster_id',
  'member_id',
  'ID',
  'memberID',
  'member_ID',
  'targetID',
  'leader',
  'lease',
  'NodeID',
  'ClusterID',
  'to',
  'from',
  'vote',
  'node_id',
  'id',
  'voters',
  'learners',
  'voters_outgoing',
  'learners_next',
  'Expiration',
  'Time',
]);

// In client requests a signed number outside the safe integers becomes the nearest safe integer. Clients send 2^63-1
// for "no limit", and no revision, version or TTL of a store comes near these values. In responses, headers and
// messages between members such a number is an error. It is an error in a watch id, too, because the changed id would
// belong to another watch.
export function saturates(messageName: string, fieldName: string) {
  const isRequest = /^(etcdserverpb|v3lockpb|v3electionpb)\.(\w+Request|Compare)$/.test(messageName);
  return isRequest && messageName !== 'etcdserverpb.InternalRaftRequest' && fieldName !== 'watch_id';
}

// The names of users and roles, and passwords, may be any bytes (src/byte-text.ts).
export function isByteText(messageName: string, fieldName: string) {
  const isAboutAuth = /^(authpb\.User|etcdserverpb\.(Auth\w+|InternalAuthenticateRequest|RequestHeader))$/;
  return isAboutAuth.test(messageName) && /^(name|username|users?|roles?|password)$/.test(fieldName);
}

// Fields that stay encoded in the Raw form of a message, so that their bytes can be copied without decoding them.
export const rawFields: Record<string, readonly string[] | ((fieldName: string) => boolean)> = {
  'etcdserverpb.RangeResponse': ['header', 'kvs'],
  'etcdserverpb.PutResponse': ['header', 'prev_kv'],
  'etcdserverpb.DeleteRangeResponse': ['header', 'prev_kvs'],
  'etcdserverpb.TxnResponse': ['header', 'responses'],
  'etcdserverpb.WatchResponse': ['header', 'events'],
  'etcdserverpb.LeaseKeepAliveResponse': ['header'],
  'etcdserverpb.RangeStreamResponse': ['range_response'],
  'etcdserverpb.RequestOp': ['request_range', 'request_put', 'request_delete_range', 'request_txn'],
  'etcdserverpb.ResponseOp': ['response_range', 'response_put', 'response_delete_range', 'response_txn'],
  'etcdserverpb.TxnRequest': ['success', 'failure'],
  // All requests stay encoded: the member reads the header before it decodes the request.
  'etcdserverpb.InternalRaftRequest': (fieldName) => fieldName !== 'header',
  'mvccpb.Event': ['kv', 'prev_kv'],
  // The same bytes of an entry go to the log and to every peer.
  'raftpb.Message': ['entries'],
};

// etcd up to 3.6 always writes every scalar field of its proto2 messages. We do the same, because old versions must
// read our messages. When they are not set, etcd leaves out fields of type bytes (nil) and these fields:
export const proto2Unwritten = new Set([
  // etcd 3.5 and older do not know this field. It is used only inside one member.
  'raftpb.Message.vote',
  // The v2 API distinguishes undefined, false and true.
  'etcdserverpb.Request.PrevExist',
  'etcdserverpb.Request.Refresh',
]);
export const triState = new Set(['etcdserverpb.Request.PrevExist', 'etcdserverpb.Request.Refresh']);

// Sub-messages that etcd up to 3.6 stores by value, so that they always exist and are always written.
export const alwaysPresent = new Set(['raftpb.Snapshot.metadata', 'raftpb.SnapshotMetadata.conf_state']);
