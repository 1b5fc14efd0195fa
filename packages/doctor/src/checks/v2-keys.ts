import { goQuote, shellWord } from '@quorate/text-formats';
import { counted, type Finding, firstOf, type Result, step } from '../finding.ts';
import { isFailure, type V2Content } from '../observations.ts';
import { type Context, skippedFor } from './context.ts';

const hiddenText = 'The v2 API does not list keys and directories whose name starts with "_".';
const authText =
  'The v2 API has authentication on. Quorate drops the users and roles of that API, so you need not delete them.';
const flagText =
  'Remove --enable-v2 from the flags of each member before you replace the member, because Quorate rejects it.';

/** Reports the content of the v2 store, which Quorate does not keep. */
export function checkV2Keys(context: Context): Result[] {
  const { view, observations } = context;
  const results = [...(observations.stored?.v2 ?? [])];
  const served = results.flatMap(([id, one]) => (one === 'disabled' || isFailure(one) ? [] : { ...one, id }));
  const members = served.map(({ id }) => id);
  // All members have the same v2 store, so one response is enough.
  const filled = served.find(
    ({ keys, users, roles }) => typeof keys === 'string' || keys.length + users.length + roles.length > 0,
  );
  if (filled !== undefined) return [contentFinding(context, filled, members)];
  if (served.length > 0) {
    const auth = served.some(({ isAuthEnabled }) => isAuthEnabled) ? ` ${authText}` : '';
    const summary = `The v2 API is enabled at ${view.namesOf(members)}, and lists no keys. ${hiddenText}${auth}`;
    return [{ code: 'v2-api', severity: 'note', summary, members, steps: [step(flagText)] }];
  }
  const disabled = {
    problem:
      'the v2 API is off, but the store may still have keys from earlier times. If the cluster has ever served that API, restart one etcd member with --enable-v2, and run the doctor again',
  };
  const failures = results.map(([id, one]) => [id, one !== 'disabled' && isFailure(one) ? one : disabled] as const);
  return skippedFor(context, 'v2-keys', failures);
}

function contentFinding(
  { view }: Context,
  content: V2Content & { readonly id: bigint },
  members: readonly bigint[],
): Finding {
  const { keys, users, roles, isAuthEnabled, id } = content;
  const listed = typeof keys === 'string' ? [] : keys;
  const counts = [
    ...(keys === 'many' ? ['many keys'] : listed.length > 0 ? [counted(listed.length, 'key')] : []),
    ...(users.length > 0 ? [counted(users.length, 'user')] : []),
    ...(roles.length > 0 ? [counted(roles.length, 'role')] : []),
  ];
  const details = firstOf([
    ...listed.map((key) => `key ${goQuote(key)}`),
    ...users.map((user) => `user ${goQuote(user)}`),
    ...roles.map((role) => `role ${goQuote(role)}`),
  ]);
  const [url = ''] = view.memberOf(id)?.clientUrls ?? [];
  const tls = url.startsWith('https:') ? ' <your flags for TLS>' : '';
  const v2 = `ETCDCTL_API=2 etcdctl --endpoints=${shellWord(url)}${tls}${isAuthEnabled ? ' --username=root' : ''}`;
  const save = `curl --fail${tls}${isAuthEnabled ? ' --user root' : ''} --output v2-keys.json ${shellWord(`${url}/v2/keys/?recursive=true`)}`;
  const removals = [
    ...(typeof keys === 'string' || listed.length > 0
      ? [`${v2} rm --recursive <each key or directory of the first level>`]
      : []),
    ...(users.length > 0 ? [`${v2} user remove <each user>`] : []),
    ...(roles.length > 0 ? [`${v2} role remove <each role>`] : []),
  ];
  const found =
    keys === 'hidden'
      ? 'The v2 store may have keys, which only a user of the v2 API can list'
      : `The v2 store has ${counts.join(', ')}`;
  return {
    code: 'v2-keys',
    severity: 'warning',
    summary: `${found}. Quorate has no v2 API: it drops this data, or refuses to start on the keys.${isAuthEnabled ? ` ${authText}` : ''}`,
    members,
    steps: [
      { ...step(`Save the keys, because "snapshot save" omits them. ${hiddenText}`, save), details },
      step('Change the programs that use the v2 API to the v3 API, and write the keys that they need there.'),
      step(
        'Delete the data of the v2 API with the etcdctl of etcd 3.4 or 3.5. Only the saved file has the keys afterwards:',
        ...removals,
      ),
      step(
        'The last snapshot of a member may still have the data. So restart each etcd member once with --snapshot-count=1, write any v3 key twice, and remove that flag again.',
      ),
      step(flagText),
    ],
  };
}
