// Bugs of the autopilot, which its model test detects.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const autopilotModel: Mutation[] = [
  {
    name: 'silent peers count as empty',
    why: 'A wiped member that cannot reach its peers forms a second cluster.',
    detectedAt: 25,
    edits: [edit('start/decide-start.ts', "kind === 'empty'", "kind === 'empty' || kind === 'silent'")],
  },
  {
    name: 'sender is not looked for at its URLs',
    why: 'A second process with the flags of a running member removes that member.',
    detectedAt: 50,
    edits: [
      edit('members/decide-change.ts', '!view.isSenderAtUrls', 'false'),
      edit('start/decide-start.ts', 'twin !== undefined', 'false'),
      edit('start/place-search.ts', '...configured, ...contacts', '...contacts'),
    ],
  },
  {
    name: 'token is not checked',
    why: 'Anyone who reaches the peer port gets all data.',
    detectedAt: 8,
    edits: [edit('members/credentials.ts', 'deps.joinToken.verify(signedText(request), request.signature)', 'true')],
  },
  {
    name: 'one other hash outvotes a member',
    why: 'Healthy members stop because one damaged member has a different hash.',
    detectedAt: 4,
    edits: [
      edit(
        'members/judge-hashes.ts',
        "if (majority === 'same')",
        "if (findings.some((each) => each.startsWith('hash'))) return 'outvoted';\nif (majority === 'same')",
      ),
    ],
  },
  {
    name: 'outvoted member continues',
    why: 'A member whose keys differ from the keys of the majority serves a damaged value forever.',
    detectedAt: 1,
    edits: [edit('members/judge-hashes.ts', 'majority !== undefined', 'false')],
  },
  {
    name: 'disputed member sends a snapshot',
    why: 'A damaged member sends a snapshot while no majority agrees on the keys. A majority then has the damaged data.',
    detectedAt: 42,
    edits: [edit('member/outgoing-snapshot.ts', 'autopilot?.isDisputed === true', 'false')],
  },
  {
    name: 'repair deletes its own copy',
    why: 'The repair deletes the old files of the damaged member instead of keeping them.',
    detectedAt: 3,
    edits: [
      edit(
        'directory/journaled-move.ts',
        'const instanceId =',
        'await disk.removeAll(layout.snap + ".aside-" + timeMs);\nconst instanceId =',
      ),
    ],
  },
  {
    name: 'former leader forwards its decision',
    why: 'The next leader executes a membership change that the former leader chose with outdated information.',
    detectedAt: 1,
    edits: [edit('member/build/autopilot.ts', 'proposeOnce(change, term,', 'proposeOnce(change, undefined,')],
  },
  {
    name: 'repairs overlap',
    why: 'The leader removes the old id of a member, although it cannot add the new id yet.',
    detectedAt: 89,
    edits: [edit('members/decide-change.ts', 'blocking.length > 0', '(former === undefined && blocking.length > 0)')],
  },
  {
    name: 'files are moved without a majority',
    why: 'A damaged member moves its files aside while the cluster has no majority. A recovery may need these files.',
    detectedAt: 12,
    edits: [
      edit('start/place-search.ts', '!(await this.deps.diagnosis.hasMajority(running))', 'false'),
      edit('start/decide-start.ts', 'isOneOfTwo && view.damage === undefined', 'isOneOfTwo || !isLeader(newest)'),
    ],
  },
  {
    name: 'repairs have no limit',
    why: 'A failing disk makes a member fetch all data again and again.',
    detectedAt: 4,
    edits: [edit('start/place-search.ts', 'pauseMs > 0', 'false')],
  },
  {
    name: 'history is not compacted early',
    why: 'Overwritten values fill the quota.',
    detectedAt: 4,
    edits: [edit('space/space-keeper.ts', 'compaction === undefined', 'true')],
  },
  {
    name: 'a moved member sends at once',
    why: 'A copy of a directory acknowledges entries in the name of its original.',
    detectedAt: 3,
    edits: [edit('address/copy-check.ts', 'if (this.isMoved || this.isIndirect)', 'if (false)')],
  },
  {
    name: 'a moved member needs no witness',
    why: 'A copy whose network is late takes its original for dead.',
    detectedAt: 6,
    edits: [edit('address/find-twin.ts', 'isConnected ? undefined', 'true ? undefined')],
  },
  {
    name: 'a moved member ignores the connections of others',
    why: 'A copy that does not reach its original takes the original for dead.',
    detectedAt: 6,
    edits: [edit('address/find-twin.ts', 'witness !== undefined', 'false')],
  },
  {
    name: 'a member accepts a sender at any address',
    why: 'The old machine of a moved member votes with its old log.',
    detectedAt: 4,
    edits: [edit('address/copy-check.ts', 'this.knownUrls(senderId)', '[]')],
  },
  {
    name: 'a dead voter needs no replacement',
    why: 'A cluster that an operator has grown shrinks when a voter is down.',
    detectedAt: 2,
    edits: [edit('members/decide-removal.ts', '< death.votersMin', '< 0')],
  },
  {
    name: 'a dead voter is judged by the leader alone',
    why: 'A voter that is only cut off from the leader is removed.',
    detectedAt: 5,
    edits: [edit('members/silent-voters.ts', 'if (!report)', 'if (!report || report.silentMs === 0)')],
  },
  {
    name: 'a dead voter is replaced by a repaired one',
    why: 'A death during a repair shrinks the cluster.',
    detectedAt: 2,
    edits: [edit('members/silent-voters.ts', '+ this.returning.length', '')],
  },
  {
    name: 'a dead voter repairs itself after its removal',
    why: 'A removed machine with damaged files becomes a further voter.',
    detectedAt: 3,
    edits: [edit('start/place-search.ts', 'this.wasRemovedAsDead(repairs)', 'false')],
  },
].map((mutation) => ({ ...mutation, name: `autopilot: ${mutation.name}`, seeds: 200, model: 'autopilot' }));
