// Works out whom the chart's NetworkPolicy admits, by the rules of Kubernetes. The lab's network enforces no policies.
import assert from 'node:assert/strict';
import { allValues, render, valuesWithoutTls } from './chart.ts';
import type { DeploySite } from './deploy-site.ts';
import { allOf, chartFolder, type Environment, firstOf, type LabelSelector, type Resources } from './settings.ts';

type Pod = { readonly namespace: string; readonly labels: Environment };

const matches = ({ matchLabels = {}, matchExpressions = [] }: LabelSelector, labels: Environment): boolean =>
  Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
  matchExpressions.every(({ key, operator, values }) => operator === 'In' && values.includes(labels[key] ?? ''));

/** Returns the pods that reach the client port, the peer port and the metrics port of a member. */
function admitted(resources: Resources): string[] {
  const own = ({ template }: { template: { metadata?: { labels: Environment } } }): Pod => ({
    namespace: 'default',
    labels: template.metadata?.labels ?? {},
  });
  const member = own(firstOf('StatefulSet', resources).spec);
  const pods: Record<string, Pod[]> = {
    member: [member],
    jobs: [...allOf('Job', resources), firstOf('CronJob', resources).spec.jobTemplate].map(({ spec }) => own(spec)),
    backup: [own(firstOf('Deployment', resources).spec)],
    neighbour: [{ namespace: 'default', labels: {} }],
    remote: [{ ...member, namespace: 'remote' }],
  };
  const { podSelector, ingress } = firstOf('NetworkPolicy', resources).spec;
  assert.ok(matches(podSelector, member.labels), 'the policy does not apply to the members');
  const reaches = (port: number, { namespace, labels }: Pod) =>
    ingress
      .filter(({ ports }) => ports.some((each) => each.port === port))
      .some(
        ({ from = [] }) =>
          from.length === 0 ||
          from.some(
            ({ podSelector = {}, namespaceSelector }) =>
              matches(podSelector, labels) &&
              (namespaceSelector ? matches(namespaceSelector, { name: namespace }) : namespace === 'default'),
          ),
      );
  return [2379, 2380, 2381].map((port) =>
    Object.keys(pods)
      .filter((name) => pods[name]?.every((pod) => reaches(port, pod)))
      .join(' '),
  );
}

export async function checkNetworkPolicy(site: DeploySite): Promise<void> {
  const everyone = 'member jobs backup neighbour remote';
  const plain = { ...valuesWithoutTls, backup: { enabled: true }, snapshots: { enabled: true } };
  const secure = { ...allValues, auth: {}, networkPolicy: {} };
  const remote = [{ namespaceSelector: { matchLabels: { name: 'remote' } } }];
  const [open, local] = [
    [everyone, 'member', everyone],
    ['member jobs backup neighbour', 'member', everyone],
  ];
  const cases: [name: string, values: object, expected: string[]][] = [
    ['client certificates', secure, open],
    ['the values of an earlier chart', { ...secure, networkPolicy: null, jobs: null }, open],
    ['passwords without TLS', { ...plain, auth: { enabled: true, rootPassword: { secretName: 'root' } } }, open],
    ['no TLS and no passwords', plain, local],
    ['TLS without client certificates', { ...secure, tls: { ...secure.tls, clientCertAuth: false } }, local],
    [
      'listed clients',
      { ...plain, networkPolicy: { clients: remote, metrics: remote } },
      ['member jobs backup remote', 'member', 'jobs remote'],
    ],
  ];
  for (const [name, values, expected] of cases)
    assert.deepEqual(admitted(await render(site, chartFolder, values)), expected, name);
  assert.deepEqual(
    allOf('NetworkPolicy', await render(site, chartFolder, { ...plain, networkPolicy: { enabled: false } })),
    [],
  );
}
