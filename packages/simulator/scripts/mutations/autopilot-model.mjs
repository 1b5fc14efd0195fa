// Bugs of the autopilot, which its model test detects.
import { edit } from './edit.mjs';

/** @type {import('./edit.mjs').Mutation[]} */
export const autopilotModel = [
  {
    name: 'silent peers count as empty',
    why: 'A wiped member that is cut off forms a second cluster.',
    edits: [edit('start/decide-start.js', "kind === 'empty'", "kind === 'empty' || kind === 'silent'")],
  },
  {
    name: 'sender is not looked for at its URLs',
    why: 'A second process with the flags of a running member removes that member.',
    edits: [
      edit('members/decide-change.js', '!view.isSenderAtUrls', 'false'),
      edit('start/decide-start.js', 'twin !== undefined', 'false'),
      edit('start/place-search.js', '...configured, ...contacts', '...contacts'),
    ],
  },
  {
    name: 'token is not checked',
    why: 'Anyone who reaches the peer port gets all data.',
    edits: [edit('members/credentials.js', 'deps.joinToken.verify(signedText(request), request.signature)', 'true')],
  },
  {
    name: 'one other hash outvotes a member',
    why: 'Healthy members stop beside a damaged one.',
    edits: [
      edit(
        'members/judge-hashes.js',
        "if (hasMajority('same'))",
        "if (findings.some((each) => each.startsWith('hash'))) return 'outvoted';\n    if (hasMajority('same'))",
      ),
    ],
  },
  {
    name: 'outvoted member continues',
    why: 'It serves a damaged value for ever.',
    edits: [edit('members/judge-hashes.js', 'others.some(hasMajority)', 'false')],
  },
  {
    name: 'disputed member sends a snapshot',
    why: 'Its damage becomes the majority.',
    edits: [edit('member/outgoing-snapshot.js', 'autopilot?.isDisputed === true', 'false')],
  },
  {
    name: 'repair deletes its own copy',
    why: 'The files of the damaged member are gone.',
    edits: [
      edit(
        'start/repair-journal.js',
        'const copy =',
        'await disk.removeAll(this.layout.snap + ending);\n        const copy =',
      ),
    ],
  },
  {
    name: 'former leader forwards its decision',
    why: 'The next leader carries out a change that was decided on an old view.',
    edits: [edit('member/make-autopilot.js', 'proposeAsLeader(change, term,', 'proposeAsLeader(change, undefined,')],
  },
  {
    name: 'repairs overlap',
    why: 'A member is removed although its successor cannot be added.',
    edits: [edit('members/decide-change.js', 'blocking.length > 0', '(former === undefined && blocking.length > 0)')],
  },
  {
    name: 'files are moved without a majority',
    why: 'A damaged member gives up files that a recovery may need.',
    edits: [
      edit('start/place-search.js', '!(await diagnosis.hasMajority(running))', 'false'),
      edit('start/decide-start.js', 'isOneOfTwo && view.damage === undefined', 'isOneOfTwo || !isLeader(newest)'),
    ],
  },
  {
    name: 'repairs have no limit',
    why: 'A failing disk makes a member fetch all data again and again.',
    edits: [edit('start/place-search.js', 'pauseMs > 0', 'false')],
  },
  {
    name: 'history is not compacted early',
    why: 'Overwritten values fill the quota.',
    edits: [edit('space/space-keeper.js', 'compaction === undefined', 'true')],
  },
].map((mutation) => ({ ...mutation, name: `autopilot: ${mutation.name}`, seeds: 200, model: 'autopilot' }));
