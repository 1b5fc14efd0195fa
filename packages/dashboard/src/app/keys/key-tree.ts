import { type Signal, signal } from '@preact/signals';
import { type ByteString, displayName } from '../../gateway/bytes.ts';
import { ifPermitted } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { permittedReader, type RangeReader } from '../../gateway/readable-ranges.ts';
import { type Child, type ChildPage, folderOf, readChildren, startOf } from './read-children.ts';

interface Folder {
  readonly isOpen: boolean;
  readonly children: readonly Child[];
  readonly next: ByteString | undefined;
  readonly state: 'loading' | 'ready' | 'failed';
  readonly error?: unknown;
  /** The revision that the oldest children were read at. */
  readonly revision: number;
  /** The number of children that the user has asked for. */
  readonly limit: number;
  /** The child that leads to the revealed key, if it lies behind "Show more". */
  readonly distant?: Child | undefined;
}

/** A line of the tree as it is shown. */
export type Row = { readonly id: string; readonly depth: number } & (
  | { readonly kind: 'key'; readonly key: ByteString; readonly name: string }
  | {
      readonly kind: 'folder';
      readonly prefix: ByteString;
      readonly name: string;
      readonly count: number;
      readonly isOpen: boolean;
    }
  | { readonly kind: 'more'; readonly prefix: ByteString }
  | { readonly kind: 'loading' }
  | { readonly kind: 'failed'; readonly prefix: ByteString; readonly error: unknown }
);

export const rowId = (kind: 'key' | 'folder', key: ByteString): string => `${kind} ${key}`;

export interface KeyTreeOptions {
  /** The tree shows the keys with this prefix. */
  readonly prefix: ByteString;
  readonly separator: ByteString;
  readonly revision: number;
}

const pageSize = 100;

const unreadFolder: Folder = {
  isOpen: true,
  children: [],
  next: undefined,
  state: 'ready',
  revision: 0,
  limit: pageSize,
};

/** The folders and keys that the user has opened. It reads a folder when it is opened, one page at a time. */
export class KeyTree {
  readonly options: KeyTreeOptions;
  /** The folder that the user has clicked last, or that of the selected key. Actions on many keys use it. */
  readonly chosenFolder: Signal<ByteString>;
  private readonly gateway: Gateway;
  private readonly folders: Signal<ReadonlyMap<ByteString, Folder>> = signal(new Map());
  /** For each folder, the start of its child that was revealed last. */
  private readonly revealed = new Map<ByteString, ByteString>();

  constructor(gateway: Gateway, options: KeyTreeOptions) {
    this.gateway = gateway;
    this.options = options;
    this.chosenFolder = signal(options.prefix);
  }

  private update(prefix: ByteString, folder: Folder): void {
    this.folders.value = new Map(this.folders.value).set(prefix, folder);
  }

  /** Opens a folder, and with it each folder that is alone in the one above it. */
  async open(prefix: ByteString): Promise<void> {
    const folder = this.folders.value.get(prefix);
    if (folder !== undefined && folder.state !== 'failed') this.update(prefix, { ...folder, isOpen: true });
    else await this.read(prefix, pageSize, undefined);
    const [only, ...others] = this.folders.value.get(prefix)?.children ?? [];
    if (only?.kind === 'folder' && others.length === 0) await this.open(only.prefix);
  }

  /** Returns the folders that lead to a key, from the root of the tree on. */
  private pathTo(key: ByteString): readonly ByteString[] {
    const { prefix, separator } = this.options;
    if (!key.startsWith(prefix)) return [prefix];
    const path: ByteString[] = [];
    for (let folder: ByteString | undefined = prefix; folder !== undefined; folder = folderOf(key, folder, separator))
      path.push(folder);
    return path;
  }

  /** Opens the folders that lead to a key, and makes sure that the key has a row if it exists. */
  async reveal(key: ByteString): Promise<void> {
    if (!key.startsWith(this.options.prefix)) return this.open(this.options.prefix);
    const steps = this.pathTo(key).map((prefix, index, path) => ({ prefix, start: path[index + 1] ?? key }));
    for (const { prefix, start } of steps) this.revealed.set(prefix, start);
    for (const { prefix, start } of steps) {
      const known = this.folders.value.get(prefix);
      // The rows of a folder can be older than the key.
      if (known !== undefined && ![...known.children, known.distant].some((child) => startOf(child) === start))
        await this.read(prefix, Math.max(known.children.length + 1, pageSize), undefined);
      await this.open(prefix);
    }
  }

  /** Reads the revealed child alone if it follows a page, because millions of children can lie between them. */
  private async readDistant(prefix: ByteString, page: ChildPage, read: RangeReader): Promise<Child | undefined> {
    const from = this.revealed.get(prefix);
    if (from === undefined || page.next === undefined || from < page.next) return undefined;
    const options = { separator: this.options.separator, revision: page.revision, limit: 1, from };
    const child = (await ifPermitted(readChildren(read, prefix, options)))?.children[0];
    return startOf(child) === from ? child : undefined;
  }

  choose(folder: ByteString = this.options.prefix): void {
    this.chosenFolder.value = folder;
  }

  chooseFolderOf(key: ByteString): void {
    this.choose(this.pathTo(key).at(-1));
  }

  close(prefix: ByteString): void {
    const folder = this.folders.value.get(prefix);
    if (folder !== undefined) this.update(prefix, { ...folder, isOpen: false });
  }

  async showMore(prefix: ByteString): Promise<void> {
    const folder = this.folders.value.get(prefix);
    if (folder?.next !== undefined && folder.state === 'ready') await this.read(prefix, pageSize, folder);
  }

  /** Reads all open folders again and forgets the others. */
  async refresh(): Promise<void> {
    const open = [...this.folders.value].filter(([, { isOpen }]) => isOpen);
    this.folders.value = new Map(open);
    for (const [prefix, { children }] of open)
      await this.read(prefix, Math.max(children.length + 1, pageSize), undefined);
  }

  /** Returns the visible folders that were not read at a revision, with the oldest first. */
  outdatedFolders(revision: number): readonly ByteString[] {
    const folders = this.folders.peek();
    const outdated: { readonly prefix: ByteString; readonly revision: number }[] = [];
    const visit = (prefix: ByteString) => {
      const folder = folders.get(prefix);
      if (folder === undefined || !folder.isOpen) return;
      // The revision of the cluster falls if a backup is restored.
      if (folder.state === 'ready' && folder.revision !== revision)
        outdated.push({ prefix, revision: folder.revision });
      for (const child of [...folder.children, folder.distant]) if (child?.kind === 'folder') visit(child.prefix);
    };
    visit(this.options.prefix);
    return outdated.sort((a, b) => a.revision - b.revision).map(({ prefix }) => prefix);
  }

  /**
   * Reads a folder again, and replaces its rows in one step. Returns whether they have changed.
   * @throws if a request fails. The rows then stay.
   */
  async reread(prefix: ByteString, read: RangeReader): Promise<boolean> {
    const shown = this.folders.peek().get(prefix);
    if (shown === undefined) return false;
    const { separator } = this.options;
    const limit = Math.max(shown.limit, shown.children.length);
    let page = await readChildren(read, prefix, { separator, revision: 0, limit });
    // New children must not push the shown ones behind "Show more", so the folder may grow by one page.
    const room = shown.limit + pageSize - limit;
    if (room > 0 && page.next !== undefined && page.next <= (startOf(shown.children.at(-1)) ?? '')) {
      const rest = await readChildren(read, prefix, {
        separator,
        revision: page.revision,
        limit: room,
        from: page.next,
      });
      page = { ...rest, children: [...page.children, ...rest.children] };
    }
    const distant = await this.readDistant(prefix, page, read);
    const current = this.folders.peek().get(prefix);
    // A read that the user has started meanwhile takes precedence.
    if (current?.state !== 'ready' || current.children !== shown.children) return false;
    this.update(prefix, { ...current, ...page, distant });
    if (shown.children.length === 0) this.openFirstFolder(prefix, page.children);
    return JSON.stringify(page.children) !== JSON.stringify(shown.children);
  }

  /** Opens the first subfolder of a folder if it is alone there, as `open` does. The subfolder is then outdated. */
  private openFirstFolder(prefix: ByteString, [only, ...others]: readonly Child[]): void {
    const hadSubfolder = [...this.folders.peek().keys()].some((one) => one !== prefix && one.startsWith(prefix));
    if (only?.kind === 'folder' && others.length === 0 && !hadSubfolder) this.update(only.prefix, unreadFolder);
  }

  private async read(prefix: ByteString, limit: number, before: Folder | undefined): Promise<void> {
    const shown = before ?? this.folders.value.get(prefix) ?? unreadFolder;
    this.update(prefix, { ...shown, isOpen: true, state: 'loading' });
    const total = (before?.children.length ?? 0) + limit;
    const show = (found: readonly Child[], rest: Pick<Folder, 'state' | 'next' | 'revision' | 'distant'>) => {
      const isOpen = this.folders.value.get(prefix)?.isOpen ?? true;
      const children = [...(before?.children ?? []), ...found];
      // A refresh replaces the old lines at its end.
      if (rest.state === 'ready' || children.length > shown.children.length)
        this.update(prefix, { ...rest, isOpen, children, revision: before?.revision ?? rest.revision, limit: total });
    };
    try {
      const { separator, revision } = this.options;
      const read = permittedReader(this.gateway);
      const onFound = (found: readonly Child[]) =>
        show(found, { state: 'loading', next: undefined, revision: 0, distant: shown.distant });
      const page = await readChildren(read, prefix, { separator, revision, limit, from: before?.next, onFound });
      const distant = await this.readDistant(prefix, page, read);
      show(page.children, { state: 'ready', next: page.next, revision: page.revision, distant });
    } catch (error) {
      this.update(prefix, { ...shown, isOpen: true, state: 'failed', error });
    }
  }

  /** Returns the lines of the tree from top to bottom. */
  rows(): readonly Row[] {
    const rows: Row[] = [];
    this.addRows(this.options.prefix, 1, rows);
    return rows;
  }

  private addRows(prefix: ByteString, depth: number, rows: Row[]): void {
    const folder = this.folders.value.get(prefix);
    if (folder === undefined || !folder.isOpen) return;
    for (const child of folder.children) this.addChild(child, prefix, depth, rows);
    if (folder.state === 'loading') rows.push({ id: `loading ${prefix}`, depth, kind: 'loading' });
    else if (folder.state === 'failed')
      rows.push({ id: `failed ${prefix}`, depth, kind: 'failed', prefix, error: folder.error });
    else if (folder.next !== undefined) rows.push({ id: `more ${prefix}`, depth, kind: 'more', prefix });
    const { distant, children } = folder;
    // A read that is in progress may have reached the distant child.
    if (distant !== undefined && (startOf(distant) ?? '') > (startOf(children.at(-1)) ?? ''))
      this.addChild(distant, prefix, depth, rows);
  }

  private addChild(child: Child, parent: ByteString, depth: number, rows: Row[]): void {
    const name = displayName((startOf(child) ?? '').slice(this.nameStart(parent)));
    if (child.kind === 'key') {
      rows.push({ id: rowId('key', child.key), depth, kind: 'key', key: child.key, name });
      return;
    }
    const { prefix, count } = child;
    const isOpen = this.folders.value.get(prefix)?.isOpen === true;
    rows.push({ id: rowId('folder', prefix), depth, kind: 'folder', prefix, name, count, isOpen });
    this.addRows(prefix, depth + 1, rows);
  }

  /** A name starts after the last separator of the prefix, so that a prefix such as `/users/al` shows `alice`. */
  private nameStart(prefix: ByteString): number {
    const { separator } = this.options;
    if (separator === '' || !prefix.includes(separator)) return 0;
    return prefix.lastIndexOf(separator) + separator.length;
  }
}
