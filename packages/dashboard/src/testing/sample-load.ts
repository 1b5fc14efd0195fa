import { fileURLToPath } from 'node:url';
import { Child } from '@quorate/harness';
import { post, samplePassword } from './sample-content.ts';

/** The last program is the greedy one. */
const programNames = ['shop', 'registry', 'importer'];

/** Makes a user for each program, which may use all keys. */
export async function writeProgramUsers(endpoint: string): Promise<void> {
  const perm = { permType: 'READWRITE', key: btoa('/'), range_end: btoa('0') };
  await post(endpoint, 'auth/role/add', { name: 'program' });
  await post(endpoint, 'auth/role/grant', { name: 'program', perm });
  for (const name of programNames) {
    await post(endpoint, 'auth/user/add', { name, password: samplePassword });
    await post(endpoint, 'auth/user/grant', { user: name, role: 'program' });
  }
}

/**
 * Starts three programs, each at another endpoint. Two are modest, and `importer` writes much to `/imports/orders/`.
 * @returns a function that stops them
 */
export async function startSampleLoad(
  endpoints: readonly string[],
  hasUsers: boolean,
): Promise<() => Promise<unknown>> {
  const script = fileURLToPath(new URL('load-program.ts', import.meta.url));
  const children = programNames.map((name, index) => {
    const endpoint = endpoints[index % endpoints.length] ?? '';
    return new Child(process.execPath, [script, endpoint, name, ...(hasUsers ? [samplePassword] : [])]);
  });
  await Promise.all(children.map((child) => child.waitForLog(/ runs$/m)));
  return () => Promise.all(children.map((child) => child.stop()));
}
