import type { MemoryDisk } from '@quorate/base';
import type { SimulatedNode } from '../member/simulated-node.ts';

/** The files of a member, by their paths within its directory. */
export type Image = ReadonlyMap<string, Uint8Array>;

export const memberDirectory = ({ name }: SimulatedNode): string => `${name}.etcd/member`;

/** Copies the files of a stopped member, as a snapshot of its volume does. */
export async function readImage(disk: MemoryDisk, directory: string): Promise<Image> {
  const image = new Map<string, Uint8Array>();
  const add = async (path: string) => image.set(path, await disk.readFile(`${directory}/${path}`));
  for (const folder of ['snap', 'wal'])
    for (const name of await disk.list(`${directory}/${folder}`))
      if (!name.startsWith('aside-')) await add(`${folder}/${name}`);
  if (await disk.exists(`${directory}/quorate.instance`)) await add('quorate.instance');
  return image;
}

export async function writeImage(disk: MemoryDisk, directory: string, image: Image): Promise<void> {
  const parentOf = (path: string) => path.slice(0, path.lastIndexOf('/'));
  for (const [name, content] of image) {
    const path = `${directory}/${name}`;
    await disk.makeDirectory(parentOf(path));
    const file = await disk.open(path, { write: true, create: true });
    await file.writeAndDatasync([content], 0);
    await file.close();
  }
  for (const path of [`${directory}/snap`, `${directory}/wal`, directory, parentOf(directory), '.'])
    await disk.syncDirectory(path);
}
