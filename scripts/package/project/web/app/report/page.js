import { changeJob } from '../../second-copy.js';

export const dynamic = 'force-dynamic';

export default async function Page() {
  return await changeJob();
}
