import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { timelineOf } from '../catalog/timeline.ts';
import { emptyManifest, mergeManifests } from '../format/manifest.ts';
import { manifestName, timelineName } from '../format/names.ts';
import { RunClock } from './clocks.ts';
import { ManifestKeeper } from './manifest-keeper.ts';
import { Scope } from './scope.ts';

test('a listing shows the manifest as saved only if the target has exactly one file with all its content', () => {
  const id = timelineName(0, 'a', 1);
  const stored = mergeManifests(emptyManifest, { instance: 'one' });
  for (const [fileCount, change, isSaved] of [
    [1, {}, true],
    [1, { instance: 'one' }, true],
    [1, { isEncrypted: true }, false],
    [2, {}, false],
    [0, {}, false],
  ] as const) {
    const clock = new ManualClock();
    const deps = { run: new RunClock(clock, 0) } as ConstructorParameters<typeof ManifestKeeper>[0];
    const keeper = new ManifestKeeper(deps, id, new Scope(clock));
    const files = Array.from({ length: fileCount }, (_, i) => ({ name: manifestName(id, i, '0000000b'), bytes: 1 }));
    keeper.add(change);
    keeper.takeListing(timelineOf(id, files, fileCount > 0 ? stored : emptyManifest), undefined);
    assert.equal(keeper.isSaved, isSaved, `${fileCount} files, ${JSON.stringify(change)}`);
  }
});
