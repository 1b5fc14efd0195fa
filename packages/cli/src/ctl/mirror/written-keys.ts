/*
 * The state file of a mirror has lines of JSON. A later line replaces an earlier one.
 *
 *     {"version":1,"instance":"…","revision":7,"isComplete":true}    the source
 *     ["KEY","VALUE",5]                                              digests, and the revision of the source's put
 *     ["KEY"]                                                        the mirror has deleted the key
 */
import { hash } from 'node:crypto';
import { type FileHandle, mkdir, open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { attempt, type DiskFile, openLocked } from '@quorate/base';
import { NodeDisk } from '@quorate/base/node';

const version = 1;
/** The file is written again when it has this many lines more than twice the keys. */
const spareLinesMax = 10_000;
const linesPerWrite = 10_000;

export interface SourceState {
  /** The instance id of a cluster of Quorate. */
  readonly instance?: string | undefined;
  readonly revision: number;
  /** Each key at the destination that the file lacks belongs to another client. */
  readonly isComplete: boolean;
}

interface Written {
  readonly value: string;
  readonly revision: number;
}

type Line = (SourceState & { readonly version: number }) | readonly [key: string, value?: string, revision?: number];

/** The file holds only digests, because keys and values may be secret. */
export const digestOf = (bytes: Uint8Array | string): string =>
  hash('sha256', bytes, 'buffer').toString('base64url', 0, 12);

/**
 * Records which keys a mirror has written to its destination. Without a file, it forgets them when the process ends.
 */
export class WrittenKeys {
  source: SourceState = { revision: 0, isComplete: false };
  private readonly keys = new Map<string, Written>();
  private output: { readonly path: string; readonly lock: DiskFile; file: FileHandle } | undefined;
  private unsaved: Line[] = [];
  private lines = 0;

  /** Reads the file and locks it. @throws Error if the file cannot be written, or has another content */
  async open(path: string): Promise<void> {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    const onLocked = () => Promise.reject(new Error(`another mirror uses ${path}`));
    const request = { kind: 'exclusive', write: true, create: true, onLocked } as const;
    const lock = await openLocked(new NodeDisk(), `${path}.lock`, request);
    let file: FileHandle | undefined;
    try {
      file = await open(path, 'a+', 0o600);
      await this.read(path, file);
      this.output = { path, lock, file };
    } catch (error) {
      await Promise.all([file?.close(), lock.close()]);
      throw error;
    }
  }

  /** Returns the last put of a key of the destination. */
  get(key: Uint8Array): Written | undefined {
    return this.keys.get(digestOf(key));
  }

  /** Call this method and {@link save} before the put, so that the file never lacks a written key. */
  notePut(key: Uint8Array, value: Uint8Array, revision: number): void {
    this.add([digestOf(key), digestOf(value), revision]);
  }

  /** Call this method after the delete. */
  noteDelete(key: Uint8Array): void {
    this.add([digestOf(key)]);
  }

  /** Replaces the state of the source, and writes the file again. @param kept selects the keys by their digests */
  async reset(source: SourceState, kept: (digest: string) => boolean = () => true): Promise<void> {
    for (const digest of this.keys.keys()) if (!kept(digest)) this.keys.delete(digest);
    [this.source, this.unsaved, this.lines] = [source, [], this.keys.size];
    const { output } = this;
    if (output === undefined) return;
    const file = await open(`${output.path}.tmp`, 'w', 0o600);
    await output.file.close();
    output.file = file;
    let lines: Line[] = [{ version, ...source }];
    for (const [key, { value, revision }] of this.keys) {
      if (lines.push([key, value, revision]) < linesPerWrite) continue;
      await file.writeFile(textOf(lines));
      lines = [];
    }
    await file.writeFile(textOf(lines));
    await file.datasync();
    await rename(`${output.path}.tmp`, output.path);
    await new NodeDisk().syncDirectory(dirname(output.path));
  }

  async save(): Promise<void> {
    const lines = this.unsaved;
    this.unsaved = [];
    this.lines += lines.length;
    if (this.lines > 2 * this.keys.size + spareLinesMax) return this.reset(this.source);
    if (lines.length === 0) return;
    await this.output?.file.writeFile(textOf(lines));
    await this.output?.file.datasync();
  }

  async close(): Promise<void> {
    await Promise.all([this.output?.file.close(), this.output?.lock.close()]);
  }

  private async read(path: string, file: FileHandle): Promise<void> {
    let isFirst = true;
    let unreadable = 0;
    for await (const text of file.readLines({ start: 0, autoClose: false })) {
      const line = attempt(() => JSON.parse(text) as Line | null) ?? undefined;
      if (isFirst && (line as { version?: number } | undefined)?.version !== version)
        throw new Error(`${path} is no state file of this release`);
      isFirst = false;
      // A crash may cut the last line. Any other damage may hide a written key.
      if (unreadable > 0) this.source = { ...this.source, isComplete: false };
      if (typeof line === 'object') this.apply(line);
      else unreadable++;
    }
  }

  private add(line: Line): void {
    this.apply(line);
    this.unsaved.push(line);
  }

  private apply(line: Line): void {
    if ('version' in line) {
      this.source = line;
      return;
    }
    const [key, value, revision = 0] = line;
    if (value === undefined) this.keys.delete(key);
    else this.keys.set(key, { value, revision });
    if (revision > this.source.revision) this.source = { ...this.source, revision };
  }
}

const textOf = (lines: readonly Line[]): string => lines.map((line) => `${JSON.stringify(line)}\n`).join('');
