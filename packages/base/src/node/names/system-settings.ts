import { readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { HostsFile } from './hosts-file.ts';
import { type NameSource, parseNsswitch, sourcesOf } from './name-sources.ts';
import { parseResolvConf, type ResolvConf } from './resolv-conf.ts';

/** Returns the present settings of the machine. Container runtimes change them while a member runs. */
export interface NameSettings {
  resolvConf(): ResolvConf;
  hosts(): HostsFile;
  sourcesOf(name: string): readonly NameSource[];
}

const isLinux = process.platform === 'linux';
const root = process.platform === 'win32' ? `${process.env.SystemRoot ?? 'C:\\Windows'}\\System32\\drivers` : '';

const services = parsedFile('/etc/nsswitch.conf', parseNsswitch);
const resolvConf = parsedFile('/etc/resolv.conf', (text) => {
  const conf = parseResolvConf(text, hostname(), process.env);
  // Other systems choose their servers by settings that are not in this file.
  return isLinux ? conf : { ...conf, servers: [] };
});

export const systemSettings: NameSettings = {
  resolvConf,
  hosts: parsedFile(`${root}/etc/hosts`, (text) => new HostsFile(text)),
  sourcesOf(name) {
    if (resolvConf().servers.length === 0) return ['local'];
    const sources = sourcesOf(name, services(), hostname());
    return process.env.HOSTALIASES === undefined ? sources : ['other', ...sources];
  },
};

/**
 * Returns a function that parses a file again when the file has changed. A file that cannot be read counts as empty.
 * The calls are synchronous, because a hanging volume can occupy all threads of Node's pool.
 */
function parsedFile<Content>(path: string, parse: (text: string) => Content): () => Content {
  let last: { readonly version: string; readonly content: Content } | undefined;
  return () => {
    try {
      const { ino, size, ctimeMs } = statSync(path);
      const version = `${ino} ${size} ${ctimeMs}`;
      if (last?.version !== version) last = { version, content: parse(readFileSync(path, 'utf8')) };
      return last.content;
    } catch {
      return parse('');
    }
  };
}
