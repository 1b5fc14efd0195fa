import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { CodedError, type OpenOptions, silentLogger } from '@quorate/base';
import { NodeDisk } from '@quorate/base/node';
import { DirectoryStore } from './directory-store.ts';
import { pausedContent, readAll, temporaryDirectory } from './testing/fixtures.ts';

const content = Buffer.from('content');

function setUp(t: TestContext) {
  const parent = temporaryDirectory(t);
  const directory = path.join(parent, 'target');
  const disk = new NodeDisk({ unsafeNoSync: true });
  const open = disk.open.bind(disk);
  return { parent, directory, disk, open, store: new DirectoryStore({ disk, logger: silentLogger }, { directory }) };
}

describe('DirectoryStore', () => {
  it('creates files and folders for their owner only', {
    skip: process.platform === 'win32' && 'this test does not run on Windows',
  }, async (t) => {
    const { store, directory } = setUp(t);
    await store.write('a/b', content);
    const modes = ['', 'a', 'a/b'].map((name) => fs.statSync(path.join(directory, name)).mode & 0o777);
    assert.deepEqual(modes, [0o700, 0o700, 0o600]);
  });

  it('syncs the file before its rename, and every changed folder', async (t) => {
    const { store, disk, open, parent } = setUp(t);
    const steps: string[] = [];
    const rename = disk.rename.bind(disk);
    disk.open = async (name, options) =>
      Object.assign(await open(name, options), { sync: async () => steps.push('sync') });
    disk.rename = (from, to) => rename(from, to).then(() => void steps.push('rename'));
    disk.syncDirectory = async (name) => void steps.push(path.basename(name));
    await store.write('a/b', content);
    assert.deepEqual(steps, [path.basename(parent), 'target', 'sync', 'rename', 'a', 'target']);
  });

  it('leaves no partial file on a full disk', async (t) => {
    const { store, disk, open, directory } = setUp(t);
    const write = () => Promise.reject(new CodedError('disk/no-space', 'no space left on device'));
    disk.open = async (name, options) => Object.assign(await open(name, options), { write });
    await assert.rejects(store.write('a/b', content), { code: 'backup/store', message: /a.b: no space left/ });
    assert.deepEqual(fs.readdirSync(directory), []);
  });

  it('creates a folder again that another job removes, but not forever', async (t) => {
    const { store, disk, open } = setUp(t);
    let removals = 3;
    disk.open = (name: string, options?: OpenOptions) => {
      if (fs.existsSync(path.dirname(name)) && removals-- > 0) fs.rmdirSync(path.dirname(name));
      return open(name, options);
    };
    await store.write('a/b', content);
    assert.deepEqual(await readAll(store, 'a/b'), content);
    removals = Infinity;
    await assert.rejects(store.write('c/d', content), { code: 'backup/store' });
  });

  it('keeps the target when its last file is removed', async (t) => {
    const { store, directory } = setUp(t);
    await store.write('a/b/c', content);
    await store.remove(['a/b/c']);
    assert.deepEqual(fs.readdirSync(directory), []);
  });

  it('fails for a folder that it cannot read', async (t) => {
    const { store, disk, directory } = setUp(t);
    fs.writeFileSync(directory, '');
    await assert.rejects(store.list(''), { code: 'backup/target', message: /not a directory/ });
    disk.list = () => Promise.reject(new CodedError('io/EIO', 'i/o error', { cause: { code: 'EIO' } }));
    await assert.rejects(store.list(''), { code: 'backup/store', message: /i\/o error/ });
  });

  it('removes only the old unfinished files of accepted names', async (t) => {
    const { store, directory, disk } = setUp(t);
    const killed = new DirectoryStore({ disk, logger: silentLogger }, { directory });
    const start = async (writer: DirectoryStore, name: string): Promise<void> => {
      const write = pausedContent(content);
      writer.write(name, write.content).catch(() => {});
      t.after(() => writer.close());
      await write.paused;
    };
    await start(killed, 'a/old');
    await start(killed, 'a/foreign');
    await start(store, 'a/running');
    await store.write('a/complete', content);
    const folder = path.join(directory, 'a');
    for (const name of fs.readdirSync(folder)) fs.utimesSync(path.join(folder, name), 1, 1);
    await start(killed, 'a/young');
    await store.removeUnfinished((name) => name !== 'a/foreign');
    const left = fs.readdirSync(folder).map((name) => name.split('.')[0]);
    assert.deepEqual(left.sort(), ['complete', 'foreign', 'running', 'young']);
  });
});
