import type { Case, Figure } from './cases.ts';
import { type Row, Samples } from './rows.ts';
import { type ServerKind, startCluster, startServer } from './servers.ts';

const clusterSize = 3;

/** Yields the figures of one round after the other. Only a lasting load keeps its servers between the rounds. */
async function* roundsOf(testCase: Case, kind: ServerKind): AsyncGenerator<readonly Figure[], undefined> {
  const options = { isSecure: testCase.isSecure === true };
  for (;;) {
    if ('runKind' in testCase) yield testCase.runKind(kind);
    else if ('run' in testCase) {
      const server = await startServer(kind, options);
      yield testCase.run(server).finally(() => server.stop());
    } else if ('runCluster' in testCase) {
      const cluster = await startCluster(kind, clusterSize, options);
      yield testCase.runCluster(cluster).finally(() => cluster.stop());
    } else {
      const cluster = await startCluster(kind, clusterSize, options);
      const load = testCase.startLoad(cluster);
      try {
        for (;;) yield load.runRound();
      } finally {
        load.stop();
        await cluster.stop();
      }
    }
  }
}

/** Runs a case alternately on those kinds of server that can serve it. */
export async function runCase(testCase: Case, kinds: readonly ServerKind[], rounds: number): Promise<Row[]> {
  const samples = new Samples();
  const canServe = {
    etcd: testCase.quorateOnly !== true,
    quorate: true,
    before: true,
    floor: testCase.hasFloor === true,
  };
  const runs = kinds.filter((kind) => canServe[kind]).map((kind) => ({ kind, results: roundsOf(testCase, kind) }));
  try {
    for (let round = 1; round <= rounds; round++) {
      // A run inherits the free memory of the run before it, so the other servers take turns to follow the first.
      const order = round % 2 === 1 ? runs : [...runs.slice(0, 1), ...runs.slice(1).reverse()];
      for (const { kind, results } of order) {
        for (const figure of (await results.next()).value ?? []) samples.add(kind, figure);
        // A cluster that has finished must not take processor time from the next one.
        if (round === rounds) await results.return(undefined);
      }
    }
  } finally {
    for (const { results } of runs) await results.return(undefined);
  }
  return samples.rows();
}
