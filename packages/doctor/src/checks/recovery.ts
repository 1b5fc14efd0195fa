import { listed, shownName } from '@quorate/text-formats';
import { type Finding, type Step, step } from '../finding.ts';
import type { ListedMember } from '../observations.ts';
import { type Context, shownPath } from './context.ts';
import { decideFirst, hasOtherHistory } from './history-holders.ts';
import { type Candidate, type Comparison, compareMembers, isDiskKnown } from './recovery-source.ts';
import { followSteps, keepDirectoryFlag, recoverStep } from './replacement.ts';

type Situation = Context & Comparison;

export const startText =
  'Start or reconnect the missing members, with their data directories unchanged. That loses nothing.';
const lastResortText =
  'If the cluster has a continuous backup, give "quorate recover" its location in --backup. The command then keeps the writes that only the backup has, also if no member has data.';
const condition = 'Only if a majority is lost for good';

/** Chooses the member from which a cluster without a majority starts again, and returns the steps. */
export function recovery(context: Context): Pick<Finding, 'steps' | 'recoverFrom'> {
  // The positions in the logs of different histories say nothing about which is newer.
  if (hasOtherHistory(context)) return { steps: [decideFirst] };
  const situation = { ...context, ...compareMembers(context) };
  const source = situation.candidates.find(({ obstacle }) => obstacle === undefined);
  if (source === undefined) return { steps: stepsWithoutSource(situation) };
  const name = nameOf(situation, source.id);
  // Without the flag, the command would refer to the newer member that the doctor has ruled out.
  const flags = source === situation.candidates[0] ? [] : [keepDirectoryFlag];
  const steps = [
    ...unsyncedWrites(situation, source),
    ...intactMajority(situation),
    { ...step(`${condition}, recover from ${describe(situation, source)}.`), details: caveats(situation, source) },
    ...comparison(situation, source),
    recoverStep(situation, `Stop ${name}`, ...flags),
    ...rejoin(situation, source),
  ];
  return { steps, recoverFrom: source.id };
}

/** Keeps a person from stopping a member whose memory has the only copy of acknowledged writes. */
function unsyncedWrites(situation: Situation, source: Candidate): Step[] {
  const { candidates, command } = situation;
  const lastOnDisk = Math.max(source.committedIndex, source.directory?.last.index ?? 0);
  const [holder] = candidates
    .flatMap(({ responder, committedIndex }) =>
      responder !== undefined && responder.now.committedIndex > Math.max(committedIndex, lastOnDisk) ? responder : [],
    )
    .sort((a, b) => b.now.committedIndex - a.now.committedIndex);
  if (holder === undefined) return [];
  const name = nameOf(situation, holder.now.id);
  const text = `Do not stop ${name} yet. It has the entries up to ${holder.now.committedIndex} in memory, but its disk is behind. Wait until that disk works, and run the doctor again. If the disk does not return, save the keys first:`;
  const save = `${command([holder.endpoint], 'get "" --prefix --consistency=s -w json')} > keys.json`;
  // The saved keys show the applied entries, which may end before the committed entries.
  const last = holder.now.appliedIndex;
  const details = [
    'Without a majority, no login with a password works. With authentication, use a client certificate, or pass a token from an earlier login with --auth-jwt-token instead of --user.',
    'A member whose disk hangs cannot shut down. End it with SIGKILL when the keys are saved.',
    `Stop all clients. Before you recover, run "quorate recover --dry-run" with the usual flags of the stopped member that you recover from. If its log reaches entry ${last}, do not import keys.json, because the import would undo newer writes.`,
    `If its log ends before entry ${last}, run "quorate ctl import --original-leases keys.json" with the --endpoints and the user of the new cluster. Start the clients only after the import.`,
    'The new cluster may have a lower revision than clients have seen, so clients must not reuse stored revisions.',
    'The import restores only values. Deleted keys may return. Changes of leases, users and roles may be lost, so a key may expire early or never.',
  ];
  return [{ ...step(text, save), details }];
}

/** Keeps a person from forcing a new cluster where a start is enough. */
function intactMajority(situation: Situation): Step[] {
  const voters = situation.members.filter(({ isLearner }) => !isLearner);
  const intact = voters.filter(({ id }) =>
    situation.candidates.some((one) => one.id === id && one.obstacle === undefined),
  );
  if (intact.length <= voters.length / 2) return [];
  const names = listed(intact.map(({ id }) => nameOf(situation, id)).sort());
  return [step(`The data of a majority is left: ${names}. Start and connect that majority, and skip the other steps.`)];
}

function stepsWithoutSource(situation: Situation): Step[] {
  const { candidates, remarks } = situation;
  const reasons = candidates.map(({ id, obstacle }) => `${nameOf(situation, id)} is no source, because ${obstacle}.`);
  const verdict = `${condition}, start a new cluster from the voter with the newest data. The doctor cannot name it yet.`;
  const learner = candidates.find(({ responder }) => responder?.now.isLearner === true);
  const last = ({ id }: Candidate) =>
    recoverStep(
      situation,
      `Only if the data of all voters is lost, stop the learner ${nameOf(situation, id)}`,
      keepDirectoryFlag,
    );
  return [
    { ...step(verdict), details: [...reasons, ...remarks, lastResortText] },
    ...comparison(situation, undefined),
    ...(learner === undefined ? [] : [last(learner)]),
  ];
}

function nameOf({ view, members }: Situation, id: bigint): string {
  const name = members.find((member) => member.id === id)?.name;
  return name ? shownName(name) : view.nameOf(id);
}

function describe(situation: Situation, { id, directory, committedIndex }: Candidate): string {
  const log =
    directory && `${shownPath(directory)}: last entry ${directory.last.index} of term ${directory.last.term}, `;
  return `${nameOf(situation, id)} (${log ?? ''}committed up to ${committedIndex})`;
}

/** Returns the members that have run, but whose data the doctor has not seen. */
const unseenIn = ({ members, candidates }: Situation): ListedMember[] =>
  members.filter(({ id, name }) => name !== '' && !candidates.some((one) => one.id === id));

function caveats(situation: Situation, source: Candidate): string[] {
  const { candidates, members, remarks, program } = situation;
  const rank = candidates.indexOf(source);
  const older = candidates.slice(rank + 1).map((one) => describe(situation, one));
  const unseen = members.length === 0 ? ['other members'] : unseenIn(situation).map(({ id }) => nameOf(situation, id));
  const sentences = [
    ...candidates.slice(0, rank).map((one) => `${describe(situation, one)} is no source, because ${one.obstacle}.`),
    ...remarks,
  ];
  if (older.length > 0) sentences.push(`It was compared with ${listed(older)}.`);
  const { directory, responder, committedIndex } = source;
  const longer = candidates.filter(
    (one) => directory === undefined && (one.directory?.last.index ?? 0) > committedIndex,
  );
  if (longer.length > 0)
    sentences.push(
      `The log of ${listed(longer.map(({ id }) => nameOf(situation, id)))} goes further, and may be newer. Compare all logs first.`,
    );
  if (program === 'quorate' && older.length > 0 && !isDiskKnown(source))
    sentences.push(
      'A disk can lack entries that its member reports as committed. Compare the logs before you recover.',
    );
  if (directory !== undefined && directory.members === undefined && responder === undefined)
    sentences.push(
      `The database of ${nameOf(situation, source.id)} was not read. Unless the member has --wal-dir, stop the member, and inspect its data directory again.`,
    );
  if (unseen.length > 0)
    sentences.push(
      `The doctor has not seen the data of ${listed(unseen.sort())}, which may be newer, and may still be served behind a partition.`,
    );
  return sentences;
}

/** Returns the step that shows the doctor the logs, unless it has all that matter. */
function comparison(situation: Situation, source: Candidate | undefined): Step[] {
  const { observations, candidates, members, command } = situation;
  const hasAllLogs = candidates.length === 1 || candidates.every(({ directory }) => directory !== undefined);
  if (source !== undefined && members.length > 0 && unseenIn(situation).length === 0 && hasAllLogs) return [];
  const given = [...observations.responders, ...observations.failed].filter(({ isGiven }) => isGiven);
  return [
    step(
      'To compare the members, stop each one whose disk is left, and run "quorate recover --dry-run" with its usual flags. Read the line that begins with "log": the highest term wins, and among equal terms the highest entry.',
    ),
    step(
      'Or let the doctor compare them. Run the first command on each machine, with its --wal-dir if it has one, and bring the files here for the second:',
      'quorate utl inspect -w json DATA_DIR > member-NAME.json',
      command(given.map(({ endpoint }) => endpoint).sort(), 'doctor member-*.json'),
    ),
  ];
}

function rejoin(situation: Situation, { id, responder }: Candidate): Step[] {
  const { members } = situation;
  const member = members.find((one) => one.id === id);
  const others = members.filter((one) => one !== member && one.name !== '');
  if (members.length > 0 && others.length === 0) return [];
  const endpoints = responder === undefined ? (member?.clientUrls ?? []) : [responder.endpoint];
  return followSteps(situation, others, { member, endpoints });
}
