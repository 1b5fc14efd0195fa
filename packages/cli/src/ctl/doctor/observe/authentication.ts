import { services } from '@quorate/api';
import {
  type Certificate,
  type ClusterView,
  type Failure,
  isFailure,
  metricsOf,
  type UnlimitedCertificates,
} from '@quorate/doctor';
import type { CallProblem, ReaderDeps } from './prober.ts';

const { Authenticate, UserList } = services.Auth.methods;

type Deps = { readonly prober: Pick<ReaderDeps['prober'], 'call'> };

/** etcd 3.4 stops on an entry of the call AuthStatus. A login without a name tells the same, and appends no entry. */
export async function readIsAuthEnabled({ prober }: Deps, endpoint: string): Promise<boolean | undefined> {
  const { symbol } = (await prober.call(endpoint, Authenticate, { name: '', password: '' })) as CallProblem;
  if (symbol === 'ErrGRPCAuthNotEnabled') return false;
  return symbol === 'ErrGRPCAuthFailed' ? true : undefined;
}

/**
 * Looks for certificates that are meant to be limited while authentication is off. A cluster whose certificates are all
 * meant to do everything, as under kubeadm, has no users and no certificates from `quorate cert create`.
 */
export async function findUnlimitedCertificates(
  deps: Deps,
  view: ClusterView,
  certificates: readonly Certificate[],
): Promise<UnlimitedCertificates | Failure | undefined> {
  const source = view.responders.find(({ read }) => read === 'served');
  const hasOwnCertificate = certificates.some(({ endpoint }) => endpoint === undefined);
  if (source === undefined || !hasOwnCertificate) return undefined;
  // The users of --anonymous leave no trace in the cluster, but the command gives its members this subject.
  const isFromCertCommand = certificates.some(
    ({ endpoint, subject }) => endpoint !== undefined && view.members.some(({ name }) => subject === `O=${name}`),
  );
  // The first user or role raises the auth revision.
  const mayHaveUsers = metricsOf(source.now)?.authRevision !== 1;
  if (!isFromCertCommand && !mayHaveUsers) return undefined;
  const isEnabled = await readIsAuthEnabled(deps, source.endpoint);
  if (isEnabled !== false) return isEnabled ? undefined : { problem: 'no member tells whether authentication is on' };
  const list = mayHaveUsers ? await deps.prober.call(source.endpoint, UserList, {}) : { users: [] };
  if (isFailure(list)) return list;
  const users = list.users.filter((name) => name !== 'root');
  return isFromCertCommand || users.length > 0 ? { users } : undefined;
}
