import { type Failure, isFailure, type V2Content } from '@quorate/doctor';
import type { HttpPage } from '../../metrics.ts';
import type { ReaderDeps } from './prober.ts';

interface V2Node {
  readonly key?: string;
  readonly dir?: boolean;
  readonly nodes?: readonly V2Node[];
}

const unexpected = ({ status }: HttpPage): Failure => ({
  problem: `the v2 API responds with the HTTP status ${status}`,
});

/** Reads the keys, users and roles of the v2 API. Empty directories do not matter, because Quorate accepts them. */
export async function readV2Content(
  { prober }: ReaderDeps,
  endpoint: string,
): Promise<V2Content | 'disabled' | Failure> {
  const keys = await prober.readPage(endpoint, '/v2/keys/?recursive=true&sorted=true');
  if (isFailure(keys)) return keys;
  if (keys.status === 404) return 'disabled';
  if (keys.status === 401) return { keys: 'hidden', isAuthEnabled: true, users: [], roles: [] };
  if (keys.status !== 200) return unexpected(keys);
  const pages = await Promise.all(['users', 'roles'].map((name) => prober.readPage(endpoint, `/v2/auth/${name}`)));
  const texts: string[] = [];
  let isAuthEnabled = false;
  for (const page of pages) {
    if (isFailure(page)) return page;
    if (page.status === 401) isAuthEnabled = true;
    else if (page.status !== 200) return unexpected(page);
    texts.push(page.status === 401 ? '{}' : (page.text ?? ''));
  }
  try {
    const [{ users }, { roles }] = texts.map((text) => JSON.parse(text));
    return {
      keys: keys.text === undefined ? 'many' : keysBelow(JSON.parse(keys.text).node),
      isAuthEnabled,
      users: (users ?? []).map(({ user }: { user: unknown }) => String(user)),
      // etcd lists the role root without storing it.
      roles: (roles ?? []).flatMap(({ role }: { role: unknown }) => (role === 'root' ? [] : String(role))),
    };
  } catch {
    return { problem: 'the response of the v2 API has another format' };
  }
}

const keysBelow = ({ key, dir, nodes = [] }: V2Node): string[] =>
  dir === true ? nodes.flatMap(keysBelow) : [String(key)];
