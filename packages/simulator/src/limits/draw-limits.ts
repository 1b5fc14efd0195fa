import { nextBelow, type Random } from '@quorate/base';
import { chance, pick, sourceOf } from '@quorate/simulated-io';
import { restrictedLogin, workerLogin } from '../clients/users.ts';
import type { BurstLimit, Scenario } from '../scenario.ts';

/** Returns the prefix that only this burst client writes. */
export const burstPrefix = (client: number): string => `b/${client}/`;

/**
 * Adds write limits that the clients reach, and a window of proposals that they fill. All members have the limits of
 * the burst clients. Their other limits differ, and some members have no others.
 */
export function withLimits(scenario: Scenario): Scenario {
  const random = sourceOf(scenario.seed, 'limits');
  const bursts = Array.from({ length: 1 + nextBelow(random, 3) }, (): BurstLimit => {
    return chance(random, 0.5)
      ? { resource: 'keys', max: nextBelow(random, 12) }
      : { resource: 'bytes', max: 500 + nextBelow(random, 12_000) };
  });
  const shared = bursts.map(
    ({ resource, max }, i) => `name=burst-${i} prefix=${burstPrefix(i)} ${resource}=${max} mode=enforce`,
  );
  return {
    ...scenario,
    limits: { bursts, windowBytesMin: pick(random, [1, 300, 4_000, 16_000]) },
    flags: scenario.flags.map((own) => [...own, `--write-limits=${[...shared, ...drawOwnLimits(random)].join(',')}`]),
  };
}

/** The name of a limit that only warns begins with `warn`. */
function drawOwnLimits(random: Random): string[] {
  const limits = [
    `prefix=k/ keys=${1 + nextBelow(random, 8)}`,
    `prefix=k/ bytes=${pick(random, [100, 7_000, 20_000])}`,
    `prefix=k/${nextBelow(random, 8)} writes-per-second=${pick(random, [0, 1, 5])}`,
    `prefix=k/ writes-per-second=${pick(random, [2, 20])}`,
    `user=${restrictedLogin.name} keys=${nextBelow(random, 2)} writes-per-second=3`,
  ];
  const drawn = limits.flatMap((limit, i) => {
    if (!chance(random, 0.4)) return [];
    const mode = pick(random, ['warn', 'enforce', 'enforce']);
    return [`name=${mode}-${i} ${limit} mode=${mode}`];
  });
  // Locks and leases need their writes, so a limit for all writes only warns.
  return chance(random, 0.5) ? [...drawn, `name=warn-worker user=${workerLogin.name} keys=3 bytes=1KB`] : drawn;
}
