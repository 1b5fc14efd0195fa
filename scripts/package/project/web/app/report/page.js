import { changeJob } from '../../second-copy.js';

export const dynamic = 'force-dynamic';

// biome-ignore lint/style/noDefaultExport: Next.js reads the default export.
export default async function Page() {
  return await changeJob();
}
