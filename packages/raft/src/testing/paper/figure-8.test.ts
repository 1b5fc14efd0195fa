// Figure 8 of the Raft paper: why a leader must not commit an entry of an older term because a majority has stored it.
// A leader of this library begins its term with its own entry, so these are the entries at index 2. Each message
// contains only one entry here, so that each entry can be blocked separately.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageType } from '../../message.ts';
import { PaperCluster } from './paper-cluster.ts';

/** Runs steps (a) to (c): afterwards servers 1, 2 and 3 have the entry of term 2, and server 5 has that of term 3. */
function upToC(): PaperCluster {
  const cluster = new PaperCluster({
    logs: { 1: [1], 2: [1], 3: [1], 4: [1], 5: [1] },
    commits: { 1: 1, 2: 1, 3: 1, 4: 1, 5: 1 },
    options: { maxSizePerMsg: 0 },
  });
  // (a) Server 1 leads term 2 and sends its entry only to server 2.
  cluster.filter = ({ type, to }) => type === MessageType.MsgApp && to !== 2n;
  cluster.elect(1n);
  assert.deepEqual(logs(cluster), [[1, 2], [1, 2], [1], [1], [1]]);
  // (b) Server 1 crashes. Server 5 wins term 3 with the votes of 3 and 4, and has another entry at index 2.
  cluster.crash(1n);
  cluster.filter = ({ type }) => type === MessageType.MsgApp;
  cluster.elect(5n);
  assert.deepEqual(cluster.node(5n).log, [1, 3]);
  // (c) Server 5 crashes. Server 1 restarts, wins term 4 and continues with its entry of term 2, which server 3 stores.
  cluster.crash(5n);
  cluster.restart(1n);
  // The entry of term 4 reaches no server: it is removed from the requests.
  cluster.filter = (message) => {
    if (message.type !== MessageType.MsgApp) return false;
    const isOfTerm4 = message.entries.some(({ term }) => term === 4);
    if (isOfTerm4 && message.to !== 4n) cluster.node(message.to).raw.step({ ...message, entries: [] });
    return isOfTerm4;
  };
  // The first attempt fails, but server 1 learns from it that there was a term 3.
  cluster.campaign(1n);
  cluster.elect(1n);
  assert.equal(cluster.node(1n).term, 4);
  assert.deepEqual(cluster.node(2n).log, [1, 2]);
  assert.deepEqual(cluster.node(3n).log, [1, 2]);
  return cluster;
}

/** Returns the logs of the running servers in order. */
function logs(cluster: PaperCluster): number[][] {
  return cluster.all.sort((a, b) => Number(a.id - b.id)).map(({ log }) => log);
}

test('Figure 8 (a) to (c): an entry of an older term can be on a majority of the servers without being committed', () => {
  const cluster = upToC();
  const { raw, commit } = cluster.node(1n);
  const matches = [...raw.status().progress.values()].map(({ match }) => match);
  assert.deepEqual(matches, [3, 2, 2, 0, 0], 'the leader knows that three of five hold it');
  assert.equal(commit, 1);
});

test('Figure 8 (d): server 5 can still win and overwrite the older entry', () => {
  const cluster = upToC();
  cluster.crash(1n);
  cluster.restart(5n);
  cluster.filter = () => false;
  // The first attempt fails, but server 5 learns from it that there was a term 4.
  cluster.campaign(5n);
  cluster.elect(5n);
  assert.deepEqual(logs(cluster), [
    [1, 3, 5],
    [1, 3, 5],
    [1, 3, 5],
    [1, 3, 5],
  ]);
  cluster.restart(1n);
  cluster.tick();
  assert.deepEqual(cluster.node(1n).log, [1, 3, 5]);
  for (const server of cluster.all) assert.deepEqual(server.applied, ['1/1'], 'nobody ever applied the lost entry');
});

test('Figure 8 (e): when an entry of the current term is on a majority, the older entry is committed too', () => {
  const cluster = upToC();
  cluster.filter = ({ type, to }) => type === MessageType.MsgApp && to === 4n;
  cluster.tick();
  assert.deepEqual(cluster.node(3n).log, [1, 2, 4]);
  assert.equal(cluster.node(1n).commit, 3);
  // Now server 5 cannot win, because only server 4 would vote for it.
  cluster.crash(1n);
  cluster.restart(5n);
  cluster.filter = () => false;
  for (let attempt = 0; attempt < 3; attempt++) cluster.campaign(5n);
  assert.deepEqual(cluster.leaders, []);
  cluster.elect(3n);
  assert.deepEqual(logs(cluster).slice(0, 3), Array(3).fill([1, 2, 4, cluster.node(3n).term]));
});
