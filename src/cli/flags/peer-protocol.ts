import { describe } from '../../base/names.ts';
import type { ListenAddress } from '../../transport/http/listener.ts';
import { GRPC, HTTP, type PeerProtocol, withoutLogin } from '../../transport/peers/addresses.ts';
import { UsageError } from '../exit.ts';
import { type FlagValues, parseListenAddress } from './flags.ts';

/** A URL on the command line. */
interface GivenUrl {
  readonly flag: string;
  readonly protocol: PeerProtocol;
  readonly scheme: string;
}

/**
 * Chooses HTTP or gRPC by the schemes of the URLs on the command line. Call it only if a flag has ruled out NATS.
 * @throws UsageError for an unknown scheme, for URLs of both transports, and for a flag of the other one.
 */
export function chooseProtocol(flags: FlagValues, peers: Readonly<Record<string, string>> = {}): PeerProtocol {
  const listen = flags.text('listen');
  const urls = Object.entries({
    peers: Object.values(peers),
    address: [flags.text('address') ?? []].flat(),
    endpoints: flags.list('endpoints') ?? [],
    join: flags.list('join') ?? [],
    listen: listen?.includes('://') ? [listen] : [],
  }).flatMap(([flag, texts]) => texts.map((text) => classify(flag, text)));
  const [first] = urls;
  const other = urls.find(({ protocol }) => protocol !== first?.protocol);
  if (first !== undefined && other !== undefined) {
    throw new UsageError(
      `--${first.flag} has ${first.scheme}// and --${other.flag} has ${other.scheme}//: all nodes of a cluster use one ` +
        'transport, so give only http:// and https://, or only grpc:// and grpcs://',
    );
  }
  const protocol = first?.protocol ?? HTTP;
  if (protocol === GRPC && flags.text('prefix') !== undefined) {
    throw new UsageError('--prefix is for HTTP, and the addresses are those of gRPC: leave it out');
  }
  return protocol;
}

function classify(flag: string, text: string): GivenUrl {
  const scheme = URL.canParse(text) ? new URL(text).protocol : '';
  const protocol = [HTTP, GRPC].find(({ plain, secure }) => scheme === plain || scheme === secure);
  if (protocol !== undefined) return { flag, protocol, scheme };
  throw new UsageError(
    `--${flag} has ${describe(withoutLogin(text))}: give a URL such as http://a:7400 or grpc://a:7400, or with TLS ` +
      'https://a:7400 or grpcs://a:7400',
  );
}

/**
 * Parses `--listen`, which may be a URL.
 * @throws UsageError if its scheme promises TLS that the node does not speak, or the reverse.
 */
export function parseListenFlag(text: string, protocol: PeerProtocol, tls: object | undefined): ListenAddress {
  const [, scheme, rest = text] = /^(\w+:)\/\/(.*?)\/?$/s.exec(text) ?? [];
  const spoken = tls === undefined ? protocol.plain : protocol.secure;
  if (scheme !== undefined && scheme.toLowerCase() !== spoken) {
    const why = `--tlscert, --tlskey and --tlsca are ${tls === undefined ? 'not given' : 'given'}`;
    throw new UsageError(`--listen has ${scheme}//, and ${why}: give ${spoken}//HOST:PORT`);
  }
  return parseListenAddress(String(withoutLogin(rest)));
}
