// Runs a part of the suite inside a machine of the lab. The arguments are the part, and the lifetime of DNS records.
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { DeploySite } from '../deploy/deploy-site.ts';
import { labParts, nodeName } from './lab-parts.ts';
import { openNamespace } from './namespace.ts';
import { startSingleNode } from './single-node.ts';
import { step } from './step.ts';

assert.equal(hostname(), nodeName, 'this program changes its machine; the suite kubernetes starts it in the lab');
const site = new DeploySite(process.cwd());
const [name = '', dnsSeconds] = process.argv.slice(2);
const { network, check } = labParts[name] ?? assert.fail(`there is no part ${name}`);
await step('Kubernetes starts', () => startSingleNode(site, network, Number(dnsSeconds)));
const namespace = await openNamespace(site, 'default');
await check(namespace).catch(async (error) => {
  console.log(await namespace.describe());
  throw error;
});
process.exit(0);
