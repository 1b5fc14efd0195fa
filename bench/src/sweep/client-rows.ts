import { administrationRows } from './client-administration-rows.ts';
import { keyRows } from './client-key-rows.ts';
import { leaseRows } from './client-lease-rows.ts';
import { lockRows } from './client-lock-rows.ts';
import { toRow } from './client-row.ts';
import { transactionRows } from './client-transaction-rows.ts';
import { watchRows } from './client-watch-rows.ts';
import type { Row } from './row.ts';

export const clientRows: readonly Row[] = [
  ...keyRows,
  ...transactionRows,
  ...watchRows,
  ...leaseRows,
  ...lockRows,
  ...administrationRows,
].map(toRow);
