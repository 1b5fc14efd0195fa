import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';
import { ctl, formatRows, toolRow } from './tool-row.ts';

const utl = (scene: Scene, ...args: string[]): Promise<string> => scene.runTool('etcdutl', args);

const manyKeys = { size: 3000 };
const largeValues = { covers: [], size: 40, shape: { valueOwnBytes: 100_000, versions: 1 } };
const own = { size: 1000, isQuorateOnly: true } as const;

/** Writes the keys and saves them. `restore` makes `dataDir` a new copy of the snapshot. */
async function saveSnapshot(scene: Scene) {
  await scene.fill(scene.size);
  const folder = scene.directory();
  const [snapshot, dataDir] = [join(folder, 'snapshot.db'), join(folder, 'data')];
  await ctl(scene, 'snapshot', 'save', snapshot);
  const remove = async () => rmSync(dataDir, { recursive: true, force: true });
  const restoreArguments = ['snapshot', 'restore', snapshot, `--data-dir=${dataDir}`];
  const restore = () => remove().then(() => utl(scene, ...restoreArguments));
  return { folder, snapshot, dataDir, remove, restoreArguments, restore };
}

type Saved = Awaited<ReturnType<typeof saveSnapshot>>;

/** Returns the rows of a command that reads or writes a whole database. */
function databaseRows(command: string, operationOf: (scene: Scene, saved: Saved) => Operation): Row[] {
  const setUp = async (scene: Scene) => operationOf(scene, await saveSnapshot(scene));
  return [toolRow(command, manyKeys, setUp), toolRow(`${command} of large values`, largeValues, setUp)];
}

export const toolFileRows: readonly Row[] = [
  ...databaseRows('ctl snapshot save', (scene, { snapshot }) => ({
    run: () => ctl(scene, 'snapshot', 'save', snapshot),
  })),
  ...databaseRows('utl snapshot status', (scene, { snapshot }) => ({
    run: () => utl(scene, 'snapshot', 'status', snapshot),
  })),
  ...databaseRows('utl snapshot restore', (scene, { remove, restoreArguments }) => ({
    prepare: remove,
    run: () => utl(scene, ...restoreArguments),
  })),
  ...databaseRows('utl hashkv', (scene, { folder, snapshot }) => ({
    // etcdutl writes to the file.
    prepare: async () => copyFileSync(snapshot, join(folder, 'copy.db')),
    run: () => utl(scene, 'hashkv', join(folder, 'copy.db')),
  })),
  ...databaseRows('utl defrag', (scene, { dataDir, restore }) => ({
    prepare: restore,
    run: () => utl(scene, 'defrag', `--data-dir=${dataDir}`),
  })),
  toolRow('utl migrate', { size: 1000 }, async (scene) => {
    const { dataDir, restore } = await saveSnapshot(scene);
    return { prepare: restore, run: () => utl(scene, 'migrate', `--data-dir=${dataDir}`, '--target-version=3.6') };
  }),
  toolRow('utl version and help', { covers: ['utl version', 'utl help', 'utl completion'] }, (scene) => ({
    async run() {
      for (const args of [['version'], ['help'], ['completion', 'bash']]) await utl(scene, ...args);
    },
  })),
  ...formatRows('utl inspect', ['simple', 'json'], own, async (scene, flag) => {
    const { snapshot } = await saveSnapshot(scene);
    return {
      async run() {
        await utl(scene, 'inspect', snapshot, flag);
        await utl(scene, 'inspect', snapshot, '--bucket=key', flag);
      },
    };
  }),
  toolRow('ctl snapshot rotate', own, async (scene) => {
    await scene.fill(scene.size);
    return { run: () => ctl(scene, 'snapshot', 'rotate', join(scene.directory(), 'snapshot')) };
  }),
  // etcdctl had these commands up to 3.5.
  toolRow(
    'ctl snapshot status and restore',
    { ...own, covers: ['ctl snapshot status', 'ctl snapshot restore'] },
    async (scene) => {
      const { snapshot, remove, restoreArguments } = await saveSnapshot(scene);
      return {
        prepare: remove,
        run: () => ctl(scene, 'snapshot', 'status', snapshot).then(() => ctl(scene, ...restoreArguments)),
      };
    },
  ),
];
