// Bugs of the rules that keep clusters apart, and of the limits of a repair. Those that the model test does not draw
// name a unit test.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

const judge = 'instance/judge-instance.ts';
const recognize = 'start/recognize-cluster.ts';
const prove = 'start/prove-history.ts';
const journal = 'directory/repair-history.ts';
const startTest = 'autopilot/src/start/member-start.test.ts';
const journalTest = 'recovery/src/directory/repair-history.test.ts';

export const histories: Mutation[] = [
  {
    name: 'requests of another instance are served',
    why: 'A cluster that was started without its volumes exchanges log entries with members that have the real volumes.',
    detectedAt: 1,
    edits: [edit('instance/instance-handler.ts', 'areCompatible(instance.current, other)', 'true')],
  },
  {
    name: 'restored member adopts any id',
    why: 'A restored member joins the members from before the restore, which undoes the restore.',
    detectedAt: 14,
    edits: [edit(judge, "origin !== 'restored'", 'true')],
  },
  {
    name: 'data without an id adopts any id',
    why: 'A member with data but no instance id adopts the id of an empty cluster. Its data then counts as an outdated copy of that cluster.',
    detectedAt: 14,
    edits: [edit(judge, ' ?? objectToData(own, other)', '')],
  },
  {
    name: 'equal entries prove nothing',
    why: 'A member that has lost only its instance id waits forever, although its log matches the logs of its peers.',
    detectedAt: 5,
    edits: [edit(judge, "log === 'same' || !mayHaveData", '!mayHaveData')],
  },
  {
    name: 'forced cluster keeps its id',
    why: 'The instance id stays the same after `--force-new-cluster`. So a removed member joins the new cluster, and loses writes that the new cluster lacks.',
    detectedAt: 3,
    edits: [edit('bootstrap/open-storage.ts', 'await recordForcedStart(deps, layout, ids);', '')],
  },
  {
    name: 'id is proposed while a member is silent',
    why: 'A member already has an instance id, but does not respond. The cluster chooses a second id, and then refuses that member.',
    detectedAt: 12,
    edits: [edit('instance/instance-monitor.ts', 'id === memberId || reports.some(', 'true || reports.some(')],
  },
  {
    name: 'repair ignores the instance',
    why: 'A member moves its damaged directory aside, and replaces it with the data of another history.',
    detectedAt: 3,
    edits: [edit(prove, "likelyKinship(relation) === 'same'", 'true')],
  },
  {
    name: 'any cluster that makes contact is joined',
    why: 'A member should start a new cluster alone. Instead, it joins an old cluster that still contacts its address.',
    detectedAt: 35,
    edits: [edit(recognize, '!isNamed &&', 'false &&')],
  },
  {
    name: 'cluster token is not compared',
    why: 'A member with a wrong `--join` address becomes a voter of another cluster, such as the production cluster.',
    detectedAt: 7,
    edits: [edit(recognize, '!hasOwnId && !tokens.includes(flags.clusterToken)', 'false')],
  },
  {
    name: 'refused join token keeps the id',
    why: 'A process whose join token was refused still takes the id of a member that is down.',
    detectedAt: 46,
    edits: [edit(recognize, 'statuses.length > 0 &&', 'false &&')],
  },
  {
    name: 'name is not compared',
    why: 'A process with another name replaces a member that is down.',
    detectedAt: 21,
    edits: [edit(recognize, 'listed.name === flags.name', 'true')],
  },
  {
    name: 'log of --wal-dir is not checked',
    why: 'The member applies the log of one history to the database of another history.',
    test: 'storage/src/datadir/instance-file.test.ts',
    edits: [edit('datadir/instance-file.ts', 'isPair && isSameId', 'true')],
  },
  {
    name: 'only voter adopts the id of a stranger',
    why: 'A wiped founder starts a new cluster with the instance id of its former cluster, so two histories have one id.',
    test: 'server/src/membership/instance/instance-monitor.test.ts',
    edits: [edit('instance/instance-monitor.ts', 'raft.hasForgotten(report.memberId)', 'false')],
  },
  {
    name: 'wiped founders adopt the id of a member that is left behind',
    why: 'Two wiped founders start a new cluster with the instance id of a later member, so two histories have one id.',
    test: 'server/src/membership/instance/instance-monitor.test.ts',
    edits: [edit('instance/instance-monitor.ts', '!this.mayBeLeftBehind(offer)', 'true')],
  },
  {
    name: 'candidate counts after a gap',
    why: 'Only the first proposal of an instance id is valid. A member has missed that proposal, and takes the id from the second proposal.',
    test: 'server/src/membership/instance/cluster-instance.test.ts',
    edits: [edit('instance/cluster-instance.ts', 'this.watchedIndex <= candidate.afterIndex', 'true')],
  },
  {
    name: 'other keys are repaired without an instance',
    why: 'The peers are an empty etcd cluster, which has no instance id. The repair replaces the real data of the member with their data.',
    test: startTest,
    edits: [edit(prove, "damage?.kind !== 'different'", 'true')],
  },
  {
    name: 'member that is ahead is repaired',
    why: 'A majority was reset to old disk images. The repair replaces the newest data with their old data.',
    test: startTest,
    edits: [edit(prove, "damage?.kind === 'ahead'", 'false')],
  },
  {
    name: 'entries are not compared before a repair',
    why: 'etcd has run `--force-new-cluster`, which keeps the instance id. The repair of a member then discards writes that the new cluster lacks.',
    test: startTest,
    edits: [edit('start/member-start.ts', 'await hasForked(', 'false && await hasForked(')],
  },
  {
    name: 'request of an empty member is not recorded',
    why: 'The member that started the cluster alone is wiped, and crashes during its repair. It then forms a second cluster.',
    test: startTest,
    edits: [edit('start/place-search.ts', 'replaces !== 0n', 'false')],
  },
  {
    name: 'copy of another instance is deleted',
    why: 'A repair deletes files that an earlier repair has moved aside. These files were the only copy of another history.',
    test: journalTest,
    edits: [edit('directory/retention.ts', 'copy.instanceId === (await readInstanceId(disk, layout))', 'true')],
  },
  {
    name: 'future repairs do not count',
    why: 'Repairs with a time in the future do not count for the limit of repairs. So a wrong clock disables the limit.',
    test: journalTest,
    edits: [edit(journal, 'Math.floor(startMs)', 'Number.MIN_SAFE_INTEGER')],
  },
  {
    name: 'unreadable record has no repairs',
    why: 'If the record of earlier repairs is unreadable, the member counts no repairs. So a failing disk disables the limit of repairs.',
    test: journalTest,
    edits: [edit(journal, '[Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]', '[]')],
  },
  {
    name: 'permanent learner blocks a repair',
    why: 'A wiped voter waits forever, because the cluster has a learner that is never promoted.',
    test: 'autopilot/src/members/decisions.test.ts',
    edits: [edit('members/decide-change.ts', 'former !== undefined && isLasting', 'false')],
  },
  {
    name: 'failed initial check is forgotten',
    why: 'A member serves keys that no majority has confirmed.',
    test: 'autopilot/src/autopilot.test.ts',
    edits: [edit('members/hash-comparison.ts', '!this.needsMajority', 'true')],
  },
  {
    name: 'repair uses the URL of the flags',
    why: 'After `member update` has changed the peer URL, the member still reports the old URL. So the leader never reaches the member.',
    test: 'autopilot/src/start/own-urls.test.ts',
    edits: [edit('start/own-urls.ts', 'reached !== undefined', 'false')],
  },
  {
    name: 'leader accepts entries that it lacks',
    why: 'A majority was reset to old disk images. The leader crashes when a member acknowledges entries that the leader lacks.',
    test: 'replica/src/lost-log/lost-log-guard.test.ts',
    edits: [edit('lost-log/lost-log-guard.ts', '!this.rejectUnknownEntries(message)', 'true')],
  },
].map((mutation) => ({ ...mutation, name: `histories: ${mutation.name}`, seeds: 200, model: 'autopilot' }));
