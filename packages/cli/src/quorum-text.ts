import { quorumOf } from '@quorate/base';

/** Tells a person how many further failures a cluster tolerates. */
export function tolerance(connected: number, voters: number): string {
  const spare = connected - quorumOf(voters);
  const count = `Connected voting members: ${connected} of ${voters}.`;
  if (spare < 0) return `${count} That is no quorum.`;
  if (spare === 0) return `${count} The next failure stops the cluster.`;
  return `${count} The cluster tolerates ${spare} ${spare === 1 ? 'failure' : 'failures'}.`;
}
