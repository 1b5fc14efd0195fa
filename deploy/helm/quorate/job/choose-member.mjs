import { likelyKinship, relateHistories } from 'quorate/client';
import { PermanentError } from './retry.mjs';

/** @typedef {import('@quorate/recovery').FilesSummary & { pod: string }} Volume */

/** @type {(one: Volume, other: Volume) => number} Sorts the newest log first, as an election does. */
const byLog = ({ last: a }, { last: b }) => (b?.term ?? 0) - (a?.term ?? 0) || (b?.index ?? 0) - (a?.index ?? 0);

/** @param {Volume} volume */
const historyOf = ({ clusterId, instanceId }) => ({ clusterId, instance: instanceId });

/**
 * Returns the ordinal of the member with which the recovered cluster begins.
 * @param {Volume[]} volumes the volumes of all members, by their ordinal
 * @param {string} from the value of `recovery.from`
 * @throws PermanentError if a person must choose
 */
export function chooseMember(volumes, from) {
  if (from === 'members') return volumes.indexOf(newestOf(volumes));
  // The restored revision rises above that of the chosen volume.
  if (from === 'backup') return volumes.indexOf(volumes.toSorted((a, b) => b.revision - a.revision)[0]);
  const ordinal = volumes.findIndex(({ pod, state }) => pod === from && state !== 'empty');
  if (ordinal < 0) throw new PermanentError(`${from} has no data.`);
  return ordinal;
}

/** @param {Volume[]} volumes */
function newestOf(volumes) {
  const doubt = (text) =>
    new PermanentError(
      `${text} Compare the volumes in the log of the job, and set recovery.from to a pod or to backup.`,
    );
  const unusable = volumes.find(({ state }) => state === 'unusable');
  if (unusable !== undefined) throw doubt(`${unusable.pod} has damaged or incomplete files, which may be the newest.`);
  const filled = volumes.filter(({ last }) => (last?.index ?? 0) > 0).sort(byLog);
  if (filled.every(({ keys }) => keys === 0)) throw doubt('No volume has keys.');
  const [newest] = filled;
  for (const volume of filled) {
    const { pod, owner = pod } = volume;
    if (owner !== pod) throw doubt(`${pod} has the data of ${owner}.`);
    // No pod sees two volumes, so the job cannot compare their contents.
    if (volume !== newest && likelyKinship(relateHistories(historyOf(newest), historyOf(volume))) !== 'same')
      throw doubt(`${newest.pod} and ${pod} may have two histories.`);
  }
  if (newest.owner === undefined) throw doubt(`${newest.pod} has the newest log, but is no member of its cluster.`);
  const stranger = newest.voters.find((name) => name !== '' && !volumes.some(({ pod }) => pod === name));
  if (stranger !== undefined) throw doubt(`The member ${stranger} is no pod of this release, and may have newer data.`);
  const voters = filled.filter(({ pod, state }) => state === 'usable' && newest.voters.includes(pod));
  if (2 * voters.length > newest.voters.length)
    throw doubt('A majority of the members has its data, so look for another cause in their logs first.');
  return newest;
}
