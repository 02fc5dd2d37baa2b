import { causeText } from '../../base/errors.js';
import { checkKvTls } from '../../client/kv/kv-tls.js';
import { readCredentialFile } from '../../transport/credential-files.js';
import { OwnCertificate } from '../../transport/peers/tls-warnings.js';
import { UsageError } from '../exit.js';
import type { Flags, FlagValues } from '../flags/flags.js';
import { ClientTrust } from './client-trust.js';

/**
 * Separate from `--tlscert`, `--tlskey` and `--tlsca`: those name a node to its peers or to NATS, and whoever has a
 * certificate from their CA can use the peer port.
 */
export const SERVED_TLS_FLAGS = {
  'serve-cert': {
    value: 'FILE',
    rejectsEmpty: true,
    help: 'serve clients over HTTPS with this certificate, PEM; reloaded when it changes',
  },
  'serve-key': { value: 'FILE', rejectsEmpty: true, help: 'private key of --serve-cert, PEM' },
  'client-ca': { value: 'FILE', rejectsEmpty: true, help: 'admit only clients with a certificate from this CA, PEM' },
} as const satisfies Flags;

/** Either the paths of the files, or their content. */
interface TlsParts {
  readonly cert: string;
  readonly key: string;
  readonly ca: string | undefined;
}

/** The certificate that a node presents to clients, and the CA of theirs. The files may be replaced at any time. */
export class ServedCertificate {
  readonly areInFiles = true;
  /** Kept up to date by the server that uses this certificate. */
  readonly clients = new ClientTrust();
  ownCertificate: OwnCertificate | undefined;
  readonly #files: TlsParts;
  #pem: TlsParts = { cert: '', key: '', ca: undefined };

  /**
   * @returns `undefined` if clients are served without TLS.
   * @throws UsageError if a flag is missing, or a file is unusable.
   */
  static async fromFlags(flags: FlagValues): Promise<ServedCertificate | undefined> {
    if (!Object.keys(SERVED_TLS_FLAGS).some((name) => flags.isGiven(name))) return undefined;
    const certificate = new ServedCertificate({
      cert: flags.required('serve-cert'),
      key: flags.required('serve-key'),
      ca: flags.text('client-ca'),
    });
    await certificate.read().catch((error: unknown) => {
      throw new UsageError(causeText(error));
    });
    return certificate;
  }

  private constructor(files: TlsParts) {
    this.#files = files;
  }

  get verifiesClients(): boolean {
    return this.#files.ca !== undefined;
  }

  /** The last usable content of the files. */
  get pem(): TlsParts {
    return this.#pem;
  }

  /**
   * @returns whether the content has changed.
   * @throws GraftError `DRIVER_FAILED` if a file cannot be read or used.
   */
  async read(): Promise<boolean> {
    const files = this.#files;
    const cert = await readCredentialFile('--serve-cert', files.cert);
    const key = await readCredentialFile('--serve-key', files.key);
    const ca = files.ca === undefined ? undefined : await readCredentialFile('--client-ca', files.ca);
    const pem = { cert: cert.text, key: key.text, ca: ca?.text };
    if (JSON.stringify(pem) === JSON.stringify(this.#pem)) return false;
    checkKvTls({ cert, key, ...(ca && { ca }) });
    this.#pem = pem;
    this.ownCertificate = new OwnCertificate(cert, 'serverAuth');
    return true;
  }
}
