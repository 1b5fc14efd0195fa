// Installs `@quorate/replica` outside the checkout, and tries it with real processes. A size of 0 leaves its part out.
//
//     npm run replica:processes -- [--rounds 200] [--megabytes 1000]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createProject, npmInstall } from '../package/commands.mjs';
import { stageLibrary } from '../package/library.mjs';
import { killCounters, killWorker } from './examples.mjs';
import { sendLargeState } from './large-state.mjs';
import { Project } from './project.mjs';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '200' }, megabytes: { type: 'string', default: '1000' } },
});
const [rounds, megabytes] = [Number(values.rounds), Number(values.megabytes)];
if (!(rounds >= 0 && megabytes >= 0)) throw new Error('--rounds and --megabytes take numbers');
const parent = mkdtempSync(join(tmpdir(), 'quorate-replica-'));
const project = new Project(createProject(join(parent, 'project')));
try {
  await stageLibrary('replica', join(parent, 'library'));
  await npmInstall(project.folder, '--install-links', join(parent, 'library'));
  if (rounds > 0) await project.check(killWorker(project));
  if (rounds > 0) await project.check(killCounters(project, rounds));
  if (megabytes > 0) await project.check(sendLargeState(project, megabytes));
} finally {
  rmSync(parent, { recursive: true });
}
