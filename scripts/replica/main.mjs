// Installs `@quorate/replica` outside the checkout, and tries it with real processes. A size of 0 leaves its part out.
//
//     npm run replica:processes -- [--rounds 200] [--megabytes 1000] [--only-sqlite]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createProject, npmInstall } from '../package/commands.mjs';
import { stageLibrary } from '../package/library.mjs';
import { tool } from '../platforms/tools.mjs';
import { killCounters, killWorker } from './examples.mjs';
import { sendLargeState } from './large-state.mjs';
import { Project } from './project.mjs';
import { killDatabases } from './sqlite-faults.mjs';
import { restartLargeDatabase } from './sqlite-restart.mjs';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '200' },
    megabytes: { type: 'string', default: '1000' },
    'only-sqlite': { type: 'boolean' },
  },
});
const [rounds, megabytes] = [Number(values.rounds), Number(values.megabytes)];
if (!(rounds >= 0 && megabytes >= 0)) throw new Error('--rounds and --megabytes take numbers');
const runsAll = !values['only-sqlite'];
// The SQLite example needs a newer Node.js than the library. The table of platforms installs the same version.
const sqliteNode =
  Number.parseInt(process.versions.node, 10) >= 24 ? process.execPath : await tool('node@26', 'bin/node');
const parent = mkdtempSync(join(tmpdir(), 'quorate-replica-'));
const project = new Project(createProject(join(parent, 'project')));
const sqlite = new Project(project.folder, sqliteNode);

async function killOtherExamples() {
  await project.check(killWorker(project));
  await project.check(killCounters(project, rounds));
}

try {
  await stageLibrary('replica', join(parent, 'library'));
  await npmInstall(project.folder, '--install-links', join(parent, 'library'));
  // The kills often wait for elections, so they run together. The later checks measure times, so they run alone.
  if (rounds > 0) await Promise.all([runsAll && killOtherExamples(), sqlite.check(killDatabases(sqlite, rounds))]);
  if (megabytes > 0 && runsAll) await project.check(sendLargeState(project, megabytes));
  if (megabytes > 0) await sqlite.check(restartLargeDatabase(sqlite, megabytes));
} finally {
  await Promise.all([project.close(), sqlite.close()]);
  rmSync(parent, { recursive: true });
}
