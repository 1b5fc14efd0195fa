import { etcdserverpb } from '@quorate/api';
import { Scrubber } from '../healing/scrubber.ts';
import { proposeRequest, RequestField } from '../replica/proposals.ts';
import type { ReplicaParts } from './make-replica.ts';
import type { PartContext } from './part-context.ts';

/** A request for the list of alarms goes through the log, and changes nothing. */
const listAlarms = etcdserverpb.AlarmRequest.encode(etcdserverpb.AlarmRequest.create({}));

export function makeScrubber(
  { deps, config, storage, state }: PartContext,
  { replica, snapshotter }: ReplicaParts,
): Scrubber {
  const leaveLogBehind = async () => {
    // The first record after damage cannot be checked, and the snapshot must follow an intact entry.
    await proposeRequest(replica, RequestField.alarm, listAlarms);
    snapshotter.force();
    await proposeRequest(replica, RequestField.alarm, listAlarms);
  };
  const { wal, directory } = storage;
  const backend = () => state.backend;
  return new Scrubber({ ...deps, layout: directory.layout, wal, backend, leaveLogBehind }, config.scrubIntervalMs ?? 0);
}
