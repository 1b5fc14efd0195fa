import { quorumOf } from '@quorate/base';

/**
 * Tells a person how many further failures a cluster tolerates.
 * @param notWorking the number of connected voters that store no entries or may not vote
 */
export function tolerance(connected: number, voters: number, notWorking = 0): string {
  const spare = connected - notWorking - quorumOf(voters);
  const remark = notWorking === 0 ? '' : `, of which ${notWorking} ${notWorking === 1 ? 'does' : 'do'} not work`;
  const count = `Connected voting members: ${connected} of ${voters}${remark}.`;
  if (spare < 0) return `${count} That is no quorum.`;
  if (spare === 0) return `${count} The next failure stops the cluster.`;
  return `${count} The cluster tolerates ${spare} ${spare === 1 ? 'failure' : 'failures'}.`;
}
