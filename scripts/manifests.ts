// Makes the manifests in deploy/kubernetes from the Helm chart. With --check, it fails if they are out of date. It
// needs `helm` on the PATH.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './checkout.ts';

// Without a cluster domain, the manifests fit every cluster.
const values =
  'clusterDomain=,image.repository=quorate,tls.secretName=quorate-tls,backup.enabled=true,snapshots.enabled=true';
const manifests = [
  {
    file: 'quorate.yaml',
    template: 'members.yaml',
    title: 'Three members with TLS between them and for clients. docs/kubernetes.md has the steps.',
  },
  {
    file: 'network-policy.yaml',
    template: 'network-policy.yaml',
    title: 'Lets only the members reach the peer port.',
  },
  {
    file: 'continuous-backup.yaml',
    template: 'continuous-backup.yaml',
    title: 'Saves every change within a second, and keeps seven days. See docs/backup.md.',
  },
  {
    file: 'backup.yaml',
    template: 'snapshots.yaml',
    title: 'Saves a snapshot every six hours, and keeps those of seven days. continuous-backup.yaml loses less.',
  },
];

const chart = join(root, 'deploy', 'helm', 'quorate');
const args = ['template', 'quorate', chart, '--kube-version=1.34.0', `--set=${values}`];
const output = execFileSync('helm', args, { encoding: 'utf8', stdio: 'pipe' });

for (const { file, template, title } of manifests) {
  const source = `# Source: quorate/templates/${template}\n`;
  const documents = output
    .split(/^---\n/m)
    .flatMap((document) => (document.startsWith(source) ? [`${document.slice(source.length).trim()}\n`] : []));
  const origin = `\`npm run manifests\` makes this file from deploy/helm/quorate/templates/${template}.`;
  const text = `# ${title}\n# ${origin}\n${documents.join('---\n')}`;
  const path = join(root, 'deploy', 'kubernetes', file);
  if (!process.argv.includes('--check')) writeFileSync(path, text);
  else if (readFileSync(path, 'utf8') !== text) {
    console.error(`deploy/kubernetes/${file} differs from the chart. Change the chart, and run \`npm run manifests\`.`);
    process.exitCode = 1;
  }
}
