// Generated from proto/peer.proto by `npm run generate`. Do not edit.
import type { WireReader, WireWriter } from '../../wire/protobuf.ts';

export interface ListenRequest { channel: string; instance: string }
export interface RawListenRequest { channel: string; instance: string }
export function writeListenRequest(w: WireWriter, m: ListenRequest): WireWriter {
  if (m.channel) w.tag(10).string(m.channel);
  if (m.instance) w.tag(18).string(m.instance);
  return w;
}
export function readListenRequest(r: WireReader, m?: RawListenRequest): RawListenRequest {
  m ??= { channel: '', instance: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.channel = r.text();
    else if (tag === 18) m.instance = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkListenRequest(_what: string, m: RawListenRequest) {
  return { channel: m.channel, instance: m.instance };
}

export interface Packet { frames: readonly Uint8Array[]; payloads: readonly Uint8Array[]; instance: string }
export interface RawPacket { frames: Uint8Array[]; payloads: Uint8Array[]; instance: string }
export function writePacket(w: WireWriter, m: Packet): WireWriter {
  for (const each of m.frames) w.tag(10).bytes(each);
  for (const each of m.payloads) w.tag(18).bytes(each);
  if (m.instance) w.tag(26).string(m.instance);
  return w;
}
export function readPacket(r: WireReader, m?: RawPacket): RawPacket {
  m ??= { frames: [], payloads: [], instance: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.frames.push(r.bytes());
    else if (tag === 18) m.payloads.push(r.bytes());
    else if (tag === 26) m.instance = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkPacket(_what: string, m: RawPacket) {
  return { frames: m.frames, payloads: m.payloads, instance: m.instance };
}

export interface Receipt { id: string }
export interface RawReceipt { id: string }
export function writeReceipt(w: WireWriter, m: Receipt): WireWriter {
  if (m.id) w.tag(10).string(m.id);
  return w;
}
export function readReceipt(r: WireReader, m?: RawReceipt): RawReceipt {
  m ??= { id: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.id = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkReceipt(_what: string, m: RawReceipt) {
  return { id: m.id };
}

export interface StatusRequest {  }
export interface RawStatusRequest {  }
export function writeStatusRequest(w: WireWriter, _m: StatusRequest): WireWriter {
  return w;
}
export function readStatusRequest(r: WireReader, m?: RawStatusRequest): RawStatusRequest {
  m ??= {  };
  while (r.pos < r.len) {
    const tag = r.tag();
    r.skipField(tag);
  }
  return m;
}
export function checkStatusRequest(_what: string, _m: RawStatusRequest) {
  return {  };
}

export interface StepDownRequest { to: string }
export interface RawStepDownRequest { to: string }
export function writeStepDownRequest(w: WireWriter, m: StepDownRequest): WireWriter {
  if (m.to) w.tag(10).string(m.to);
  return w;
}
export function readStepDownRequest(r: WireReader, m?: RawStepDownRequest): RawStepDownRequest {
  m ??= { to: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.to = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkStepDownRequest(_what: string, m: RawStepDownRequest) {
  return { to: m.to };
}

export interface AdminRequest { json: string }
export interface RawAdminRequest { json: string }
export function writeAdminRequest(w: WireWriter, m: AdminRequest): WireWriter {
  if (m.json) w.tag(10).string(m.json);
  return w;
}
export function readAdminRequest(r: WireReader, m?: RawAdminRequest): RawAdminRequest {
  m ??= { json: '' };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.json = r.text();
    else r.skipField(tag);
  }
  return m;
}
export function checkAdminRequest(_what: string, m: RawAdminRequest) {
  return { json: m.json };
}

export interface Report { json: string; data: Uint8Array }
export interface RawReport { json: string; data: Uint8Array | undefined }
export function writeReport(w: WireWriter, m: Report): WireWriter {
  if (m.json) w.tag(10).string(m.json);
  if (m.data?.length) w.tag(18).bytes(m.data);
  return w;
}
export function readReport(r: WireReader, m?: RawReport): RawReport {
  m ??= { json: '', data: undefined };
  while (r.pos < r.len) {
    const tag = r.tag();
    if (tag === 10) m.json = r.text();
    else if (tag === 18) m.data = r.bytes();
    else r.skipField(tag);
  }
  return m;
}
export function checkReport(_what: string, m: RawReport) {
  return { json: m.json, data: m.data ?? new Uint8Array() };
}
