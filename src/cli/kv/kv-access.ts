import type { IncomingMessage } from 'node:http';
import { CredentialWatch } from '../../transport/http/credentials/credential-watch.js';
import { Credentials } from '../../transport/http/credentials/credentials.js';
import { isLoopback } from '../../transport/http/loopback.js';
import { PeerAuthentication } from '../../transport/http/receiving/peer-authentication.js';
import { UsageError } from '../failure.js';
import { KvRefusal } from './kv-refusal.js';

export interface KvAccessStart {
  /** The host at which the map is served. */
  readonly host: string;
  /** The file with the tokens, one a line. It may be replaced at any time. */
  readonly tokenFile: string | undefined;
  /** Hears that the file can no longer be used. */
  readonly warn: (text: string) => void;
}

/** Lets in the clients that show a token. Without tokens it lets in programs on this machine, and no web pages. */
export class KvAccess implements Disposable {
  readonly #authentication: PeerAuthentication;
  readonly #watch: CredentialWatch;

  /** @throws UsageError when other machines could come in without a token, or when the file cannot be used. */
  static async open(start: KvAccessStart): Promise<KvAccess> {
    const { host, tokenFile } = start;
    if (tokenFile === undefined && !isLoopback(host)) {
      throw new UsageError(`--serve is at ${host}, where other machines could change every key: give --token-file too`);
    }
    const credentials = new Credentials({ secretFile: tokenFile });
    await credentials.read().catch((error: Error) => {
      throw new UsageError(withFlagName(error));
    });
    return new KvAccess(credentials, start);
  }

  private constructor(credentials: Credentials, { tokenFile, warn }: KvAccessStart) {
    const settings = { peers: new Map(), tls: undefined, hasSecret: tokenFile !== undefined };
    this.#authentication = new PeerAuthentication(settings, credentials);
    this.#watch = new CredentialWatch({
      credentials,
      renewed: () => undefined,
      report: (error) => warn(withFlagName(error)),
    });
  }

  /** @throws KvRefusal unless the request may come in. */
  check(request: IncomingMessage): void {
    const rejection = this.#authentication.check(request);
    if (rejection === undefined) return;
    if (rejection === 'wrongSecret') {
      throw new KvRefusal('WRONG_TOKEN', 'give the header authorization: Bearer <token>', {
        'www-authenticate': 'Bearer',
      });
    }
    throw new KvRefusal(
      'NOT_LOCAL',
      'without --token-file only programs on this machine are served: no browser, no proxy',
    );
  }

  [Symbol.dispose](): void {
    this.#watch.end();
  }
}

function withFlagName({ message }: Error): string {
  return message.replace('secretFile', '--token-file');
}
