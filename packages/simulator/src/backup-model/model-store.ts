import type { BackupStore } from '@quorate/backup/core';
import { CodedError, concatBytes } from '@quorate/base';

/** @param reach waits as a request does, and throws while the target is away */
export function modelStore(files: Map<string, Uint8Array>, reach: () => Promise<void> | void): BackupStore {
  let isClosed = false;
  const request = async () => {
    await reach();
    if (isClosed) throw new CodedError('backup/store', 'the store is closed');
  };
  return {
    location: 'the model',
    async list(folder) {
      await request();
      const names = [...files.keys()];
      if (folder === '')
        return { files: [], folders: [...new Set(names.map((name) => name.slice(0, name.indexOf('/'))))] };
      const prefix = `${folder}/`;
      const below = names.filter((name) => name.startsWith(prefix));
      return { folders: [], files: below.map((name) => ({ name, bytes: files.get(name)?.length ?? 0 })) };
    },
    async *read(name) {
      await request();
      const content = files.get(name);
      if (content === undefined) throw new CodedError('backup/not-found', name);
      yield content.slice();
    },
    async write(name, content) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of content instanceof Uint8Array ? [content] : content) chunks.push(chunk);
      await request();
      files.set(name, concatBytes(chunks));
    },
    async remove(names) {
      // A job may be killed between two of these requests.
      for (const [i, name] of names.entries()) {
        if (i < 4) await request();
        files.delete(name);
      }
    },
    async removeUnfinished() {},
    close() {
      isClosed = true;
    },
  };
}
