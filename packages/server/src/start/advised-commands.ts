import { resolve } from 'node:path';
import { recoverAdvice, withUsualFlags } from '@quorate/recovery';
import { isSecure, shellWord } from '@quorate/text-formats';
import type { MemberConfig } from '../config/config.ts';

type Flags = Readonly<Record<string, string | boolean>>;

const quotedCommand = new RegExp(`(?<=[\`"])quorate (ctl|recover)\\b([^\`"]*[\`"])(?:${withUsualFlags})?`, 'g');

const textOf = (flags: Flags): string =>
  Object.entries(flags)
    .map(([name, value]) => (value === true ? ` --${name}` : value ? ` --${name}=${shellWord(value)}` : ''))
    .join('');
const pathOf = (path: string): string => path && resolve(path);

/**
 * Completes the commands that an embedded member advises. Its settings are in a program, and with the defaults a
 * command would change another cluster.
 */
export class AdvisedCommands {
  /** A free port is unknown until the member has started. */
  endpoint: string;
  private readonly config: MemberConfig;

  constructor(config: MemberConfig) {
    this.config = config;
    this.endpoint = config.advertiseClientUrls[0]?.href.replace(/^http.*:0$/, '') || 'CLIENT-URL';
  }

  /** The advice for another member stays as it is. */
  readonly complete = (text: string): string =>
    text
      .split(recoverAdvice.addOthers)
      .map((part) => this.completeOwn(part))
      .join(recoverAdvice.addOthers);

  readonly completeError = (error: unknown): unknown => {
    if (!(error instanceof Error) || this.complete(error.message) === error.message) return error;
    return Object.assign(error, { message: this.complete(error.message), stack: this.complete(error.stack ?? '') });
  };

  private completeOwn(text: string): string {
    return text.replace(quotedCommand, (_, command, rest) => {
      const flags = command === 'ctl' ? this.clientFlags() : this.memberFlags();
      return `npx --no -- quorate ${command}${textOf(flags)}${rest}`;
    });
  }

  private clientFlags(): Flags {
    const { clientTls: tls, listenClientUrls } = this.config;
    if (!listenClientUrls.slice(0, 1).some(isSecure)) return { endpoints: this.endpoint };
    const cacert = pathOf(tls.trustedCaFile || tls.certFile);
    return { endpoints: this.endpoint, cacert, 'insecure-skip-tls-verify': tls.certFile === '' };
  }

  private memberFlags(): Flags {
    const { name, dataDir, walDir, advertisePeerUrls, listenPeerUrls, initialCluster, peerTls } = this.config;
    const hasPeers = listenPeerUrls.length > 0;
    return {
      name,
      'data-dir': pathOf(dataDir),
      'wal-dir': pathOf(walDir),
      'listen-peer-urls': listenPeerUrls.map(({ href }) => href).join(),
      'initial-advertise-peer-urls': hasPeers && advertisePeerUrls.map(({ href }) => href).join(),
      'initial-cluster':
        hasPeers && [...initialCluster].flatMap(([one, urls]) => urls.map((url) => `${one}=${url}`)).join(),
      'peer-cert-file': pathOf(peerTls.certFile),
      'peer-key-file': pathOf(peerTls.keyFile),
      'peer-trusted-ca-file': pathOf(peerTls.trustedCaFile),
      'peer-auto-tls': peerTls.autoTls,
    };
  }
}
