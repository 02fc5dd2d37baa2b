// Drivers and inquirers for replicas that each break one part of the contract.
import { MockRpcDriver } from '../../../src/testing/index.ts';
import {
  type AdminRequest,
  type Arrival,
  type Channel,
  type ChannelContext,
  ControlServer,
  type DriverContext,
  type DriverPeer,
  decodeFrame,
  encodeFrame,
  type NodeId,
  type PeerChannel,
  type PeerReceiver,
  type Question,
} from '../../../src/transport/index.ts';
import { DirectDriver, DirectInquirer, type Envelope } from './direct-driver.ts';

export class LosesTheClusterId extends DirectDriver {
  protected override transmit(address: string, envelope: Envelope): void {
    const message = { ...decodeFrame(envelope.bytes), clusterId: undefined };
    super.transmit(address, { ...envelope, bytes: encodeFrame(message) });
  }
}

export class KeepsItsFirstPeers extends DirectDriver {
  #hasPeers = false;

  override setPeers(peers: readonly DriverPeer[]): void {
    if (!this.#hasPeers) super.setPeers(peers);
    this.#hasPeers = true;
  }
}

export class IgnoresWhereSendersAre extends DirectDriver {
  override accept(envelope: Envelope): void {
    super.accept({ ...envelope, replyTo: 'direct://nowhere' });
  }
}

export class TrustsTheAnnouncedAddress extends DirectDriver {
  override setPeers(peers: readonly DriverPeer[]): void {
    super.setPeers(peers.map((peer) => ({ ...peer, address: peer.announced ?? peer.address })));
  }
}

export class TellsEveryPeer extends DirectDriver {
  protected override sendTo(_to: NodeId, kind: Envelope['kind'], bytes: Uint8Array): void {
    for (const address of this.switchboard.keys()) this.post(address, undefined, kind, bytes);
  }
}

export class CutsLongPayloads extends DirectDriver {
  protected override transmit(address: string, envelope: Envelope): void {
    super.transmit(address, { ...envelope, bytes: envelope.bytes.subarray(0, 65_536) });
  }
}

export class KeepsThePayload extends DirectDriver {
  protected override transmit(address: string, envelope: Envelope): void {
    setImmediate(() => super.transmit(address, envelope));
  }
}

export class DeliversInsideSend extends DirectDriver {
  protected override transmit(address: string, envelope: Envelope): void {
    this.switchboard.get(address)?.accept(envelope);
  }
}

export class RepeatsPayloads extends DirectDriver {
  override accept(envelope: Envelope): void {
    super.accept(envelope);
    super.accept(envelope);
  }
}

export class AcceptsEveryCluster extends DirectDriver {
  override accept(envelope: Envelope): void {
    super.accept({ ...envelope, cluster: this.context?.cluster ?? '' });
  }
}

export class OpensTwoChannels extends DirectDriver {
  override openPeerChannel(receive: PeerReceiver, name?: string): PeerChannel {
    this.receivers.clear();
    return super.openPeerChannel(receive, name);
  }
}

export class NeverClosesItsChannel extends DirectDriver {
  override openPeerChannel(receive: PeerReceiver): PeerChannel {
    return { ...super.openPeerChannel(receive), close: async () => undefined };
  }
}

export class MixesUpNames extends DirectDriver {
  override accept(envelope: Envelope): void {
    for (const kind of this.receivers.keys()) super.accept({ ...envelope, kind });
  }
}

export class FallsBackToTheUnnamedChannel extends DirectDriver {
  override accept(envelope: Envelope): void {
    super.accept(this.receivers.has(envelope.kind) ? envelope : { ...envelope, kind: 'replication' });
  }
}

export class ClosesAllNames extends DirectDriver {
  override openPeerChannel(receive: PeerReceiver, name?: string): PeerChannel {
    return { ...super.openPeerChannel(receive, name), close: async () => this.receivers.clear() };
  }
}

export class CannotSendToAnAddress extends DirectDriver {
  override openPeerChannel(receive: PeerReceiver): PeerChannel {
    const { send, close } = super.openPeerChannel(receive);
    return { send, close };
  }
}

export class AcceptsEveryAddress extends DirectDriver {
  override checkAddress(): void {}
}

export class AllowsEverything extends DirectDriver {
  override async init(context: DriverContext): Promise<void> {
    await super.init(context);
    this.control = new ControlServer(context, { allowStepDown: true, allowAdmin: true });
  }
}

export class ForgetsAllowAdmin extends DirectDriver {
  override async init(context: DriverContext): Promise<void> {
    await super.init(context);
    this.control = new ControlServer(context, { allowStepDown: true });
  }
}

export class LeavesRequestsRunning extends DirectDriver {
  override close(): Promise<void> {
    this.control = undefined;
    return super.close();
  }
}

export class AsksEverybody extends DirectInquirer {
  override ask(question: Question, hear: (arrival: Arrival) => void, signal: AbortSignal): void {
    super.ask({ ...question, of: undefined }, hear, signal);
  }
}

export class SendsRequestsTwice extends DirectInquirer {
  override async exchange(request: AdminRequest): Promise<Uint8Array> {
    await super.exchange(request);
    return await super.exchange(request);
  }
}

export class ReadsResponsesAsText extends DirectInquirer {
  override async exchange(request: AdminRequest): Promise<Uint8Array> {
    return Buffer.from(Buffer.from(await super.exchange(request)).toString());
  }
}

export class HasNoWildcards extends MockRpcDriver {
  override openChannel(context: ChannelContext): Promise<Channel> {
    return super.openChannel({ ...context, subjects: context.subjects.filter((subject) => !subject.includes('*')) });
  }
}

export class OverstatesItsLimit extends MockRpcDriver {
  override async openChannel(context: ChannelContext): Promise<Channel> {
    const { publish, close } = await super.openChannel(context);
    return {
      longestPayload: 1_001,
      publish: (subject, payload) => publish(subject, payload.subarray(0, 1_000)),
      close,
    };
  }
}

export class ReusesKeptPayloads extends MockRpcDriver {
  override async openChannel(context: ChannelContext): Promise<Channel> {
    const receive = (subject: string, payload: Uint8Array): void => {
      context.receive(subject, payload);
      payload.fill(0);
    };
    return { ...(await super.openChannel({ ...context, receive })), payloadsMayBeKept: true };
  }
}

export class ClosesAllChannels extends MockRpcDriver {
  readonly #opened: Channel[] = [];

  override async openChannel(context: ChannelContext): Promise<Channel> {
    const channel = await super.openChannel(context);
    this.#opened.push(channel);
    return { ...channel, close: async () => void (await Promise.all(this.#opened.map(({ close }) => close()))) };
  }
}

export class OpensDespiteTheSignal extends MockRpcDriver {
  override openChannel(context: ChannelContext): Promise<Channel> {
    return super.openChannel(context);
  }
}
