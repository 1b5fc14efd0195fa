import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdir, readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { attempt } from '@quorate/base';
import { NodeDisk } from '@quorate/base/node';
import { normalizeKey } from '@quorate/tls/node';
import { ExitError, exitCodes } from '../command-line/command.ts';
import { type ClusterRecord, folderOf } from './cluster-record.ts';
import { type DerivedFile, derivedFiles } from './derived-files.ts';

const recordPath = 'ca/cluster.json';

export const failure = (message: string): ExitError => new ExitError(exitCodes.failure, message);

/**
 * The files of a cluster. Each file is replaced in one step, so a reader never sees a part of it.
 *
 *     ca/              the record and the keys of the CAs; stays on this machine
 *     members/NAME/    goes to the member's machine
 *     users/NAME/      goes to the user
 *     revoked/NAME-N/  the folder of a revoked member or user
 */
export class ClusterFolder {
  /** The path as the user has written it. */
  readonly root: string;
  /** The folders of the holders that this object has changed. */
  readonly changed = new Set<string>();
  private readonly disk: NodeDisk;
  private readonly newKeys = new Map<string, KeyObject>();

  private constructor(root: string, disk: NodeDisk) {
    this.root = root;
    this.disk = disk;
  }

  private static async at(root: string, creates: boolean): Promise<ClusterFolder> {
    if (creates) await mkdir(root, { recursive: true, mode: 0o700 });
    const found = await stat(root).catch(ignoreMissing);
    // A daily job of root must leave the files usable for the owner of the folder.
    const owner = found !== undefined && process.getuid?.() === 0 ? found : undefined;
    return new ClusterFolder(root, new NodeDisk({ owner }));
  }

  /** Opens or creates the folder of `quorate cert sign`, which has only keys and certificates. */
  static async openWithoutRecord(root: string): Promise<ClusterFolder> {
    const folder = await ClusterFolder.at(root, true);
    if (await folder.has(recordPath))
      throw failure(`${root} is a folder of "quorate cert create". Use add-user or add-member there`);
    return folder;
  }

  static async open(root: string, { creates = false } = {}): Promise<ClusterFolder> {
    const folder = await ClusterFolder.at(root, creates);
    if (await folder.has(recordPath)) return folder;
    if (!creates)
      throw failure(`${join(root, recordPath)} is missing. --dir names the folder of "quorate cert create"`);
    await folder.requireUnused();
    return folder;
  }

  /** An interrupted creation leaves only keys. Other files may belong to a cluster whose CAs are elsewhere. */
  private async requireUnused(): Promise<void> {
    const foreign = (await readdir(this.root)).find((name) => !['ca', 'members', 'users'].includes(name));
    const used = foreign ?? (await readdir(this.root, { recursive: true })).find((name) => /\.(crt|yaml)$/.test(name));
    if (used !== undefined)
      throw failure(
        `${this.root} has ${used} but no ${recordPath}. Restore that file, or name an empty folder in --dir`,
      );
  }

  /** Runs `work` while no other command changes the folder. */
  async withLock<Result>(work: () => Promise<Result>): Promise<Result> {
    await this.disk.makeDirectory(this.path('ca'));
    const lock = await this.disk.open(this.path('ca/lock'), { write: true, create: true, isLockFile: true });
    try {
      if (!(await lock.tryLock('exclusive'))) throw failure(`another "quorate cert" is changing ${this.root}`);
      return await work();
    } finally {
      await lock.close();
    }
  }

  path(name: string): string {
    return resolve(this.root, name);
  }

  private async has(name: string): Promise<boolean> {
    return (await stat(this.path(name)).catch(ignoreMissing)) !== undefined;
  }

  read(name: string): Promise<Buffer | undefined> {
    return readFile(this.path(name)).catch(ignoreMissing);
  }

  async readRecord(): Promise<ClusterRecord | undefined> {
    const bytes = await this.read(recordPath);
    if (bytes === undefined) return undefined;
    const record = attempt(() => JSON.parse(new TextDecoder().decode(bytes)) as ClusterRecord | null);
    if (record?.format === 1) return record;
    throw failure(`${this.path(recordPath)} is damaged, or a later version of Quorate has written it`);
  }

  async readKey(name: string): Promise<KeyObject | undefined> {
    const bytes = await this.read(name);
    if (bytes === undefined) return this.newKeys.get(name);
    const key = attempt(() => createPrivateKey(normalizeKey(bytes)));
    if (key === undefined) throw failure(`${this.path(name)} has no private key without a passphrase`);
    return key;
  }

  /** Returns the key in a file. If the file is missing, returns a new key, which `save` writes. */
  async provideKey(name: string): Promise<KeyObject> {
    const existing = await this.readKey(name);
    if (existing !== undefined) return existing;
    const key = newKey();
    this.newKeys.set(name, key);
    return key;
  }

  async saveKeys(): Promise<void> {
    for (const [path, key] of this.newKeys)
      await this.write({ path, content: key.export({ type: 'pkcs8', format: 'pem' }), isSecret: true });
    this.newKeys.clear();
  }

  /** Writes the new keys, the record, and then the files that follow from the record. */
  async save(record: ClusterRecord): Promise<void> {
    await this.saveKeys();
    const file = { path: recordPath, content: `${JSON.stringify(record, undefined, 2)}\n`, isSecret: true };
    if (!(await this.isCurrent(file))) await this.write(file);
    await this.moveRevoked(record);
    for (const holder of record.holders) {
      for (const each of derivedFiles(this.root, record, holder)) {
        if (await this.isCurrent(each)) continue;
        await this.write(each);
        this.changed.add(folderOf(holder));
      }
    }
  }

  /** A new holder with the name of a revoked one must not find the revoked keys. */
  private async moveRevoked({ holders, revoked }: ClusterRecord): Promise<void> {
    for (const [i, holder] of [...revoked.entries()].reverse()) {
      const [from, to] = [folderOf(holder), `revoked/${holder.name}-${i + 1}`];
      const isReused = holders.some((each) => folderOf(each).toLowerCase() === from.toLowerCase());
      if (isReused || !(await this.has(from)) || (await this.has(to))) continue;
      await this.disk.makeDirectory(this.path('revoked'));
      await this.disk.rename(this.path(from), this.path(to));
    }
  }

  async isCurrent({ path, content, isEditable }: DerivedFile): Promise<boolean> {
    const existing = await this.read(path);
    return existing !== undefined && (isEditable === true || existing.equals(Buffer.from(content)));
  }

  async write({ path: name, content, isSecret }: DerivedFile): Promise<void> {
    const { disk } = this;
    const path = this.path(name);
    const partial = `${path}.part`;
    await disk.makeDirectory(dirname(path));
    await disk.removeAll(partial);
    const file = await disk.open(partial, { write: true, create: true, mode: isSecret === true ? 0o600 : 0o644 });
    try {
      await file.writeAndDatasync([Buffer.from(content)], 0);
    } finally {
      await file.close();
    }
    await disk.rename(partial, path);
    await disk.syncDirectory(dirname(path));
  }
}

/** Every client of etcd supports P-256, and its handshakes are the cheapest. */
export const newKey = (): KeyObject => generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
  return undefined;
}
