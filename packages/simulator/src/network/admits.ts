import type { PeerSender, PeerSource } from '@quorate/rafthttp';

/** Checks the cluster id and the instance of a sender, which rafthttp has in the headers of a request. */
export const admits = (
  receiver: PeerSource,
  clusterId: bigint,
  instance: string | undefined,
  sender?: PeerSender,
): boolean =>
  receiver.clusterId === clusterId &&
  (instance === undefined || receiver.instance?.check(instance, sender) === 'admitted');
