import { type Dashboard, dashboardRoot } from '@quorate/gateway';
import { readPageFiles, staticFilesOf } from './page-files.ts';

/** Reads the files of the dashboard. @returns undefined if the program does not contain them */
export async function loadDashboard(): Promise<Dashboard | undefined> {
  const files = await readPageFiles('dashboard');
  return files && staticFilesOf(dashboardRoot, files);
}
