import type { ServerKind } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Site } from './site.ts';

/** The directory and the processes of one scenario. */
export type AnySite = Pick<Site, 'directory' | 'logTails' | 'close'>;

export interface Scenario<Place extends AnySite = Site> {
  /** States the promise. */
  readonly name: string;
  /** CI runs the scenario. */
  readonly isQuick?: boolean;
  /** The directory stays after a failure, because another run takes long and may not repeat the failure. */
  readonly keepsFailure?: boolean;
  /** The scenario is skipped without these programs. `previous` is the earlier release of the option `--previous`. */
  readonly needs?: readonly (ServerKind | 'previous')[];
  readonly run: (site: Place, options: Options) => Promise<void>;
}
