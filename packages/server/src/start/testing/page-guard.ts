import { silentLogger } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { PageGuard } from '../http/page-guard.ts';

/** Returns a guard that admits the pages of these origins. */
export const guardFor = (...corsOrigins: string[]): PageGuard =>
  new PageGuard(
    { clock: nodeClock, logger: silentLogger },
    { corsOrigins, hostWhitelist: [], advertiseClientUrls: [] },
  );
