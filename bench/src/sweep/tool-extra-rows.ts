import { join } from 'node:path';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { repeat } from './repeat.ts';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';
import { ctl, formatRows, listing, toolRow } from './tool-row.ts';

const { Put } = services.KV.methods;
const keys = { size: 1000, isQuorateOnly: true } as const;
const fewKeys = { ...keys, size: 100 };
const textFormats = ['simple', 'json'];
const doctorWarnings = 6;

/** Returns the `setUp` of a command that works on the keys of the scene. */
const withKeys =
  (operationOf: (scene: Scene, flag: string) => Operation) =>
  async (scene: Scene, flag = ''): Promise<Operation> => {
    await scene.fill(scene.size);
    return operationOf(scene, flag);
  };

function transferRows(format: string): Row[] {
  const exportArguments = (scene: Scene) => ['export', scene.prefix, `--format=${format}`];
  return [
    toolRow(
      `ctl export --format=${format}`,
      { ...keys, covers: ['ctl export'] },
      withKeys((scene) => listing(scene, exportArguments(scene))),
    ),
    toolRow(`ctl import of ${format}`, { ...keys, covers: ['ctl import'] }, async (scene) => {
      await scene.fill(scene.size);
      const file = join(scene.directory(), `keys.${format}`);
      await ctl(scene, ...exportArguments(scene), `--output=${file}`);
      return { run: () => ctl(scene, 'import', file) };
    }),
  ];
}

/** The commands of `ctl` that etcdctl does not have. */
export const toolExtraRows: readonly Row[] = [
  ...formatRows(
    'ctl ls',
    textFormats,
    keys,
    withKeys((scene, flag) => listing(scene, ['ls', scene.prefix, flag])),
  ),
  toolRow('ctl ls of folders', { ...fewKeys, covers: [] }, async (scene) => {
    await repeat(scene.size, (i) => scene.direct.call(Put, { key: utf8ToBytes(`${scene.keyText(i)}/key`) }));
    return listing(scene, ['ls', scene.prefix]);
  }),
  ...formatRows(
    'ctl du',
    [...textFormats, 'table'],
    // The command lists at most 1,000 entries.
    fewKeys,
    withKeys((scene, flag) => ({ run: () => ctl(scene, 'du', scene.prefix, `--limit=${scene.size}`, flag) })),
  ),
  ...formatRows('ctl history', textFormats, fewKeys, async (scene, flag) => {
    await repeat(scene.size, () => scene.direct.call(Put, { key: scene.key(0), value: scene.value() }));
    return listing(scene, ['history', scene.keyText(0), flag]);
  }),
  ...['json', 'yaml'].flatMap(transferRows),
  toolRow(
    'ctl copy',
    keys,
    withKeys((scene) => ({ run: () => ctl(scene, 'copy', scene.prefix, 'copy/') })),
  ),
  // All keys are missing on the other side.
  toolRow(
    'ctl diff',
    keys,
    withKeys((scene) => listing(scene, ['diff', scene.prefix, 'other/'], { exitCodes: [1] })),
  ),
  toolRow(
    'ctl doctor',
    keys,
    withKeys((scene) => ({ run: () => scene.runTool('etcdctl', ['doctor'], { exitCodes: [0, doctorWarnings] }) })),
  ),
  toolRow(
    'ctl top',
    fewKeys,
    withKeys((scene) => ({ run: () => ctl(scene, 'top', '--seconds=1') })),
  ),
  toolRow('ctl free-space', fewKeys, (scene) => ({
    prepare: () => scene.fill(scene.size),
    run: () => ctl(scene, 'free-space'),
  })),
];
