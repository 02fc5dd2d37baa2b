import { causeText } from '../../base/errors.ts';
import { UsageError } from '../../base/usage-error.ts';
import { checkTlsStrictly, readCredentialFile } from '../../transport/credential-files.ts';
import { OwnCertificate } from '../../transport/peers/tls-warnings.ts';
import { ClientTrust } from './client-trust.ts';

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
  /** Gets each new client CA just before its use, and rejects to keep the previous files. */
  beforeNewCa: ((ca: string) => Promise<void>) | undefined;
  readonly #files: TlsParts;
  #pem: TlsParts = { cert: '', key: '', ca: undefined };

  /** @throws UsageError if a file is unusable. */
  static async open(files: TlsParts): Promise<ServedCertificate> {
    const certificate = new ServedCertificate(files);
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
    checkTlsStrictly({ cert, key, ...(ca && { ca }) });
    const ownCertificate = OwnCertificate.require(cert, 'serverAuth');
    if (pem.ca !== undefined && pem.ca !== this.#pem.ca) await this.beforeNewCa?.(pem.ca);
    this.ownCertificate = ownCertificate;
    this.#pem = pem;
    return true;
  }
}
