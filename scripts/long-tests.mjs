// Names the tests that `npm test` leaves out, so that it ends within three minutes. `npm test -- --long` and CI run
// them. A test file belongs here if it needs more than about four seconds.

/** Beginnings of the paths of test files, without `packages/` and `dist/`. */
const longTests = [
  // These tests drive a browser.
  'dashboard/app/access/access-view',
  'dashboard/app/cluster/cluster-view',
  'dashboard/app/history/time',
  'dashboard/app/keys/keys-view',
  'dashboard/app/load/',
  'dashboard/app/login/',
  'dashboard/app/monitor/outage',
  'dashboard/app/value/editing',
  // These tests run the real etcd.
  'cli/ctl/free-space',
  'rafthttp/node/etcd-members',
  'server/membership/bootstrap/etcd-directory',
  'storage/backend/etcd-file',
  'storage/wal/etcd-interop',
  // These tests run many random inputs or simulated clusters.
  'api/codecs',
  'bbolt/random-operations',
  'fuzz/',
  'playground/cluster/run',
  'playground/lessons/lessons',
  'playground/model/functions',
  'raft/testing/cluster/cluster-',
  'replica/node/simulate-machine',
  'server/recovery/member-recovery',
  'simulator/autopilot-model/',
  'simulator/checkers/check-history',
  'simulator/crash-points',
  'simulator/determinism',
  'simulator/disk-model/',
  'simulator/faults/disk-corruption',
  'simulator/faults/quota',
  'simulator/limits/',
  'simulator/replica-model/',
  'simulator/scenarios',
  'state-machine/apply/long-entry',
  'state-machine/mvcc/key-index/key-index.',
  'state-machine/watch/random-watches',
  'storage/wal/wal-crash',
  // These tests start many processes, or wait for elections and timeouts in real time.
  'backup/backup.',
  'backup/node/stores/s3-network',
  'backup/timelines',
  'base/node/node-lock',
  'cli/backup/undo',
  'cli/ctl/ctl.',
  'cli/ctl/doctor/doctor',
  'cli/ctl/load.',
  'cli/ctl/why-no-response',
  'cli/mistakes',
  'cli/process-name',
  'cli/signals',
  'cli/terminal-process',
  'client/embedding-example',
  'client/examples',
  'client/interruptions',
  'conformance/client/',
  'examples/raftexample/three-processes',
  'harness/',
  'raft/testing/package/',
  'rafthttp/node/two-members',
  'replica/node/cluster.',
  'replica/node/equal-states',
  'replica/node/recovery',
  'replica/node/single-node',
  'replica/node/slow-restore',
  'scripts/released',
  'server/start/autopilot',
  'server/start/damaged-page',
  'server/start/embedded-member',
  'testing/test-cluster',
  'transport/client/grpc-client.',
];

/** @param {string} path the built test file, relative to the repository */
export const shortPathOf = (path) => path.replace(/^packages\//, '').replace('/dist/', '/');

/** @param {string} path */
export const isLongTest = (path) => longTests.some((start) => shortPathOf(path).startsWith(start));
