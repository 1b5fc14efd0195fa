import { type FSWatcher, readdirSync, statSync, watch } from 'node:fs';
import { join } from 'node:path';

/** Reports each name that appears or disappears below a directory. Such a change begins or ends a step of a program. */
export class DirectoryChanges {
  private readonly watchers: FSWatcher[] = [];
  private readonly onChange: () => void;

  constructor(root: string, onChange: () => void) {
    this.onChange = onChange;
    this.watchTree(root);
  }

  /** The recursive watcher of Node.js would report each write too. */
  private watchTree(path: string): void {
    try {
      if (!statSync(path).isDirectory()) return;
      const watcher = watch(path, (event, name) => {
        if (event !== 'rename') return;
        if (name !== null) this.watchTree(join(path, name));
        this.onChange();
      });
      this.watchers.push(watcher);
      for (const name of readdirSync(path)) this.watchTree(join(path, name));
    } catch (error) {
      // The program has already removed or renamed the entry.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }

  close(): void {
    for (const watcher of this.watchers) watcher.close();
  }
}
