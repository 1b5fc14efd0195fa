import { authRows } from './auth-rows.ts';
import { clientRows } from './client-rows.ts';
import { keyRows } from './key-rows.ts';
import { leaseRows } from './lease-rows.ts';
import { lockRows } from './lock-rows.ts';
import { maintenanceRows } from './maintenance-rows.ts';
import type { Row } from './row.ts';
import { toolRows } from './tool-rows.ts';
import { watchRows } from './watch-rows.ts';

export const allRows: readonly Row[] = [
  ...keyRows,
  ...watchRows,
  ...leaseRows,
  ...lockRows,
  ...authRows,
  ...maintenanceRows,
  ...clientRows,
  ...toolRows,
];
