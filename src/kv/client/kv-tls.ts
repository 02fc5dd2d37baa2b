import type { SecureContext } from 'node:tls';
import { GraftError } from '../../base/errors.ts';
import { isRecord } from '../../base/json.ts';
import { checkOptions, type OptionGroup } from '../../base/options.ts';
import { checkTlsStrictly, readPem, TLS_PARTS } from '../../transport/credential-files.ts';
import { type HttpTlsOptions, TLS_GROUP } from '../../transport/peers/credentials.ts';
import { OwnCertificate } from '../../transport/peers/tls-warnings.ts';

export type KvTlsOptions = Omit<HttpTlsOptions, 'names' | 'members'>;

const { names: _names, members: _members, ...PEM_OPTIONS } = TLS_GROUP.names;
export const KV_TLS_GROUP: OptionGroup = { ...TLS_GROUP, names: PEM_OPTIONS };

const RELOAD_MS = 1_000;

/** The CA and the certificate of a client. Requests reload them, since a timer would run for as long as an unclosed client. */
export class KvTls {
  readonly #options: KvTlsOptions;
  #current: { readonly fingerprint: string; readonly context: SecureContext } | undefined;
  #ownCertificate: OwnCertificate | undefined;
  #loading: Promise<SecureContext> | undefined;
  #loadedAtMs = -Infinity;

  /** @throws GraftError `INVALID_OPTION`, which never shows a key. */
  constructor(options: KvTlsOptions) {
    const invalid = (text: string) => new GraftError('INVALID_OPTION', text);
    if (!isRecord(options)) throw invalid("tls is not an object: give one such as { caFile: 'ca.pem' }");
    checkOptions(options, KV_TLS_GROUP);
    const [hasCert, hasKey] = TLS_PARTS.map((part) => {
      const [pem, file] = [options[part], options[`${part}File`]];
      if (pem === undefined) return file !== undefined;
      if (file !== undefined) throw invalid(`tls.${part} and tls.${part}File are both given: give one`);
      // Ignoring a list of CAs would trust the system's instead.
      if (typeof pem === 'string' || ArrayBuffer.isView(pem)) return true;
      throw invalid(
        `tls.${part} is neither a string nor bytes: give PEM, with several certificates joined into one text`,
      );
    });
    if (hasCert !== hasKey)
      throw invalid(`tls has no ${hasCert ? 'key' : 'cert'}: a client certificate needs both cert and key`);
    this.#options = { ...options };
  }

  /** @throws GraftError `DRIVER_FAILED` if the files have never been usable. */
  context({ mayReload }: { readonly mayReload: boolean }): Promise<SecureContext> {
    if (this.#loading === undefined || (mayReload && performance.now() - this.#loadedAtMs > RELOAD_MS)) {
      this.#loadedAtMs = performance.now();
      this.#loading = this.#load();
    }
    return this.#loading;
  }

  async #load(): Promise<SecureContext> {
    const options = this.#options;
    try {
      const [cert, key, ca] = await Promise.all(
        TLS_PARTS.map((part) => readPem(part, options[`${part}File`], options[part])),
      );
      const parts = { ...(cert && key && { cert, key }), ...(ca && { ca }) };
      const fingerprint = JSON.stringify(parts);
      if (fingerprint !== this.#current?.fingerprint) {
        this.#current = { fingerprint, context: checkTlsStrictly(parts) };
        this.#ownCertificate = parts.cert && new OwnCertificate(parts.cert, 'clientAuth');
      }
    } catch (error) {
      // A certificate and its key are replaced one after the other, and the previous pair may still work.
      if (this.#current === undefined) throw error;
    }
    this.#ownCertificate?.warnIfExpired();
    return this.#current.context;
  }
}
