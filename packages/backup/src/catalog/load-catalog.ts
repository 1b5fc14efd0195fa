import { hasCode } from '@quorate/base';
import type { BackupStore } from '../backup-store.ts';
import { decodeManifest, emptyManifest, mergeManifests } from '../format/manifest.ts';
import { clusterIdOf, dataFolders, parseManifestName } from '../format/names.ts';
import { isFromPreviewBuild } from '../format/preview-builds.ts';
import { joinChunks } from '../join-chunks.ts';
import { type Timeline, timelineOf } from './timeline.ts';

/** A job may replace a manifest, or remove a snapshot, while the timeline is listed. */
const attemptsMax = 3;

/** Lists the timelines of a target, in the order of their names. @param damaged see {@link timelineOf} */
export async function loadCatalog(store: BackupStore, damaged?: ReadonlySet<string>): Promise<Timeline[]> {
  const timelines: Timeline[] = [];
  for (const id of (await store.list('')).folders.filter((name) => clusterIdOf(name) !== undefined).sort()) {
    timelines.push(await loadTimeline(store, id, damaged));
  }
  return timelines;
}

async function loadTimeline(store: BackupStore, id: string, damaged?: ReadonlySet<string>): Promise<Timeline> {
  const listManifests = async () => (await store.list(`${id}/manifests`)).files.filter(parseManifestName);
  for (let attempt = 1, manifestFiles = await listManifests(); ; attempt++) {
    let [manifest, isInDoubt] = [emptyManifest, false];
    for (const { name } of manifestFiles.filter(({ isArchived }) => !isArchived)) {
      try {
        manifest = mergeManifests(manifest, decodeManifest(name, await joinChunks(store.read(name))));
      } catch (error) {
        // Without a manifest the user chooses the timeline, and the retention waits.
        if (hasCode(error, 'backup/not-found')) isInDoubt = true;
        else if (!hasCode(error, 'backup/damaged')) throw error;
      }
    }
    // A snapshot is written before its manifest, so it is listed after that manifest.
    const lists = await Promise.all(dataFolders.map((folder) => store.list(`${id}/${folder}`)));
    const timeline = timelineOf(id, [...manifestFiles, ...lists.flatMap(({ files }) => files)], manifest, damaged);
    if (manifestFiles.length === 0 && !isFromPreviewBuild(timeline)) isInDoubt = true;
    if (attempt === attemptsMax || !(isInDoubt || timeline.lostSnapshots.length > 0)) return timeline;
    const before = new Set(manifestFiles.map(({ name }) => name));
    manifestFiles = await listManifests();
    if (manifestFiles.every(({ name }) => before.has(name))) return timeline;
  }
}
