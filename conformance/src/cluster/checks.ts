import { compareDumps, type Dump, dump } from '../kill/inspect.ts';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { unifiedDiff } from '../support/diff.ts';
import type { Report } from '../support/report.ts';
import { checkHistory, compareHistories, type KeyEvent, readHistory } from './history.ts';
import type { WriteRecorder } from './write-recorder.ts';

/** Checks that the cluster contains exactly its members, all started and all voters. */
export async function checkMembers(cluster: Cluster): Promise<string[]> {
  const problems: string[] = [];
  for (const via of cluster.members) {
    const listed = await cluster.memberList(via);
    const shown = listed.map(({ id, name, isLearner }) => `${id} ${name}${isLearner ? ' learner' : ''}`).sort();
    const expected = cluster.members.map(({ id, name }) => `${id} ${name}`).sort();
    const diff = unifiedDiff(`${expected.join('\n')}\n`, `${shown.join('\n')}\n`);
    if (diff !== '') problems.push(`members listed by ${via.name}:\n${diff}`);
  }
  return problems;
}

function finalState(history: readonly KeyEvent[]): Map<string, string> {
  const state = new Map<string, string>();
  for (const { key, value } of history) {
    if (value === undefined) state.delete(key);
    else state.set(key, value);
  }
  return state;
}

function compareState(history: readonly KeyEvent[], found: Dump): string[] {
  const expected = finalState(history);
  const problems: string[] = [];
  for (const [key, value] of expected) {
    const other = found.state.get(key)?.value;
    if (other !== value) problems.push(`${key} is ${other}, but ${value} in its history`);
  }
  if (found.state.size !== expected.size)
    problems.push(`${found.state.size} keys, but the history has ${expected.size}`);
  return problems;
}

/**
 * Checks the data of every member against the acknowledged writes and against the other members. Returns the history.
 * The writers must have stopped.
 */
export async function checkData(
  report: Report,
  name: string,
  cluster: Cluster,
  recorder: WriteRecorder,
): Promise<KeyEvent[]> {
  const [first, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
  const history = await readHistory(first.connection);
  report.verdict(
    `${name}: no acknowledged write lost, no revision assigned twice`,
    checkHistory(history, recorder.writes),
  );
  const firstDump = await dump(first.connection);
  report.verdict(`${name}: keys match their history`, compareState(history, firstDump));
  for (const other of others) {
    const problems = compareHistories(history, await readHistory(other.connection));
    problems.push(...compareDumps(firstDump, await dump(other.connection), false));
    report.verdict(`${name}: ${other.name} has the same data as ${first.name}`, problems);
  }
  report.verdict(`${name}: hashes of all members`, await cluster.compareHashes());
  return history;
}
