// Runs a part of the suite inside a machine of the lab. The arguments are the part, and the lifetime of DNS records.
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { DeploySite } from '../deploy/deploy-site.ts';
import { labParts, nodeName } from './lab-parts.ts';

assert.equal(hostname(), nodeName, 'this program changes its machine; the suite kubernetes starts it in the lab');
const site = new DeploySite(process.cwd());
const [name = '', dnsSeconds] = process.argv.slice(2);
await (labParts[name] ?? assert.fail(`there is no part ${name}`)).run(site, Number(dnsSeconds));
process.exit(0);
