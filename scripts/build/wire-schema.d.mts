import type protobuf from 'protobufjs';

export function readSchema(proto: string): { readonly messages: protobuf.Type[]; readonly enums: protobuf.Enum[] };
export function annotationsOf(field: protobuf.Field): { readonly name: string; readonly flags: ReadonlySet<string> };
export function enumNames(type: protobuf.Enum): readonly string[];
