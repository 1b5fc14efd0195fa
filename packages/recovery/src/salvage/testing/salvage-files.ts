import { utf8FromBytes } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import { salvageReportPath } from '../../directory/file-names.ts';
import { cutPower } from '../../testing/disk-files.ts';
import { config, type Deps, layout, stateIn } from '../../testing/member-files.ts';
import type { SalvageInput } from '../read-sources.ts';
import { salvage } from '../salvage.ts';

/** Salvages the usual directory together with further inputs, and reads what is left after a power cut. */
export async function salvageFiles(deps: Deps, ...more: SalvageInput[]) {
  const staged = layoutOf('/staged');
  const result = await salvage(deps, config, [{ kind: 'directory', layout }, ...more], staged);
  cutPower(deps.disk);
  const text = utf8FromBytes(await deps.disk.readFile(salvageReportPath(staged)));
  const report = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const ofKind = (name: string) => report.filter(({ kind }) => kind === name);
  return {
    ...(await stateIn(deps, staged.database)),
    result,
    text: result.losses.join('\n'),
    summary: ofKind('summary')[0],
    doubts: ofKind('key').map(({ key, doubt }) => `${key} ${doubt}`),
    lost: ofKind('revisions').map(({ first, last }) => `${first}-${last}`),
  };
}
