import { type Disk, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { type Instance, instanceFromText, instanceText } from './instance.ts';
import type { DataDirectoryLayout } from './layout.ts';
import { writeFileDurably } from './write-file-durably.ts';

/** The content of `member/quorate.instance`, as one line of JSON with hexadecimal ids. etcd ignores the file. */
export interface InstanceRecord {
  /** The record applies only to a log with these two ids. */
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly instance: Instance;
  /** The other members that have shown the same instance id, so their directories have such a file too. */
  readonly confirmedIds: readonly bigint[];
  /** The instance ids that this directory had before `--force-new-cluster`. */
  readonly formerIds: readonly string[];
}

export const instancePath = ({ member }: DataDirectoryLayout): string => `${member}/quorate.instance`;

/** Returns undefined if the file is missing or invalid. Both prove nothing about the directory. */
export async function readInstanceRecord(disk: Disk, layout: DataDirectoryLayout): Promise<InstanceRecord | undefined> {
  const path = instancePath(layout);
  if (!(await disk.exists(path))) return undefined;
  const text = utf8FromBytes(await disk.readFile(path));
  const idOf = (hexadecimal: string) => BigInt(`0x${hexadecimal}`);
  try {
    const fields = JSON.parse(text);
    const instance = instanceFromText(instanceText(fields.instance));
    if (instance === undefined) return undefined;
    return {
      ...{ clusterId: idOf(fields.clusterId), memberId: idOf(fields.memberId), instance },
      ...{ confirmedIds: fields.confirmedIds.map(idOf), formerIds: fields.formerIds.map(String) },
    };
  } catch {
    return undefined;
  }
}

export async function readInstanceId(disk: Disk, layout: DataDirectoryLayout): Promise<string | undefined> {
  return (await readInstanceRecord(disk, layout))?.instance.id;
}

export function writeInstanceRecord(disk: Disk, layout: DataDirectoryLayout, record: InstanceRecord): Promise<void> {
  const text = JSON.stringify(record, (_, value) => (typeof value === 'bigint' ? value.toString(16) : value));
  return writeFileDurably(disk, instancePath(layout), utf8ToBytes(`${text}\n`));
}
