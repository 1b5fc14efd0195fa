import type { Row } from './row.ts';
import { toolClusterRows } from './tool-cluster-rows.ts';
import { toolExtraRows } from './tool-extra-rows.ts';
import { toolFileRows } from './tool-file-rows.ts';
import { toolKeyRows } from './tool-key-rows.ts';

/** The rows of `ctl` and `utl`. They cover names such as `ctl lease list -w json`. */
export const toolRows: readonly Row[] = [...toolKeyRows, ...toolClusterRows, ...toolFileRows, ...toolExtraRows];
