import type { ServerKind } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Site } from './site.ts';

export interface Scenario<Place extends Site = Site> {
  /** States the promise. */
  readonly name: string;
  /** CI runs the scenario. */
  readonly isQuick?: boolean;
  /** The scenario is skipped without these programs. `previous` is the earlier release of the option `--previous`. */
  readonly needs?: readonly (ServerKind | 'previous')[];
  readonly run: (site: Place, options: Options) => Promise<void>;
}
