import { SeededRandom } from '@quorate/base';
import { type ServerKind, scratchDir, serverProgram } from '@quorate/harness';
import { runScenarios } from '../autopilot/run-scenarios.ts';
import { BackupSite } from '../backup/backup-site.ts';
import { mixedKindsOf, type Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { activities } from './activities.ts';
import { backupIncidents } from './backup-incidents.ts';
import { copyScenarios } from './copy-scenarios.ts';
import { everydayIncidents } from './everyday-incidents.ts';
import { type Cell, Matrix } from './matrix.ts';
import { replacementIncidents } from './replacement-incidents.ts';
import { runRestoreIncidents } from './restore-incidents.ts';
import { clusterScenarios, singleScenarios } from './scenarios.ts';
import { withCluster } from './support.ts';

/** Makes the mistakes of operators with real processes. No acknowledged write may be lost. */
export async function runMistakesSuite(options: Options, report: Report): Promise<void> {
  await runRestoreIncidents(options, report);
  const { serverUnderTest: kind, filter, quick } = options;
  const isInstalled = (other: ServerKind): boolean => !report.lacks(`mistakes with ${other}`, serverProgram(other));
  const others = [kind, ...(quick ? [] : mixedKindsOf(options).filter(isInstalled))];
  const scenarios = [...singleScenarios(kind), ...others.flatMap((other) => clusterScenarios(kind, other))];
  scenarios.push(...everydayIncidents(kind, isInstalled('etcd37'), quick), ...copyScenarios(kind, quick));
  for (const { name, kinds, run } of scenarios) {
    if (name.includes(filter)) await report.check(name, () => withCluster(kinds, run));
  }
  const newSite = () => new BackupSite(scratchDir('mistakes'));
  await runScenarios([...backupIncidents, ...replacementIncidents], { options, report, newSite, concurrency: 2 });
  if (!isInstalled('etcd37')) return;
  const cells = allCells().filter((cell) => nameOf(cell).includes(filter) && (!quick || isQuick(cell)));
  const random = new SeededRandom(options.seed);
  while (cells.length > 0) {
    await withCluster([kind, kind, kind], async (cluster) => {
      const matrix = await Matrix.prepare(cluster, random);
      while (cells.length > 0) {
        const cell = cells.shift() as Cell;
        const onRepeat = () => report.repeatSetup(nameOf(cell), 'the activities have not overlapped');
        // After a failure the directory may be damaged, so that the next cell needs a new cluster.
        if (!(await report.check(nameOf(cell), () => matrix.run(cell, onRepeat)))) return;
      }
    });
  }
}

/** Each pair runs once to its end, and once with a kill, which hits the first and the second activity in turn. */
function allCells(): Cell[] {
  return activities.flatMap((first, row) =>
    activities.flatMap((second, column): Cell[] => [
      { first, second, killed: 'neither' },
      { first, second, killed: (row + column) % 2 === 0 ? 'first' : 'second' },
    ]),
  );
}

const nameOf = ({ first, second, killed }: Cell): string => `${second.name} during ${first.name}, ${killed} killed`;

/** CI runs the pairs in which one program replaces files while another one wants to write them. */
const isQuick = ({ first, second, killed }: Cell): boolean =>
  /defragmentation|restore|installation/.test(first.name) && /start|offline/.test(second.name) && killed === 'neither';
