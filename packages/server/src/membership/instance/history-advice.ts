import type { Advice } from '@quorate/autopilot';
import type { Clock } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';
import { type AdviceConfig, quote, replaceAdvice } from '../bootstrap/recovery-advice.ts';

export const keepAdvice =
  'To continue with the history of this member, stop the others, and give each its directory of that history: mount its volume, or restore ' +
  'it from the same file. If a majority of these directories is lost, start this member once with `--force-new-cluster`, and then ' +
  'follow the advice in the logs of the others.';

/**
 * Words the steps for an operator. An emptied member always gets `--join`, because its usual flags may found a second
 * cluster.
 */
export function makeHistoryAdvice(clock: Clock, config: AdviceConfig & Pick<MemberConfig, 'autopilot'>): Advice {
  const { member, wal } = layoutOf(config.dataDir, config.walDir);
  // The data directory itself is often a mount point.
  const moveAside = () => {
    const move = (path: string) => `mv ${quote(path)} ${quote(`${path}.aside-${Math.floor(clock.wallMs())}`)}`;
    return `stop this member, run \`${[member, ...(config.walDir === '' ? [] : [wal])].map(move).join(' && ')}\``;
  };
  const rejoin = (urls: readonly string[]) =>
    `${moveAside()}, and start it with its usual flags and \`--join=${quote(urls.join(',') || 'PEER-URLS')}\``;
  const giveUp = (urls: readonly string[]) =>
    config.autopilot === undefined
      ? `To continue with their history, stop this member. ${replaceAdvice(config)}`
      : `To continue with their history, ${rejoin(urls)}.`;
  return {
    rejoin,
    choose: (urls) =>
      `First find out which history has your data, because the keys of the other one will be gone. ${giveUp(urls)} ${keepAdvice}`,
    unmark: () =>
      `Before this member can use its files again, stop it and run \`rm -f ${quote(`${member}/quorate.log-status`)} ${quote(`${member}/quorate.repairs`)}\`.`,
    startAnew: () => `${moveAside()}, and start it again`,
  };
}
