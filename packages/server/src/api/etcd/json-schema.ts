/** The messages of gRPC methods as data, read from the descriptors of the .proto files (numbers: descriptor.proto). */
import { Buffer } from 'node:buffer';
import { assert } from '@kvorum/core/base/assert.js';
import { ProtoReader } from '@kvorum/protocol';
import { fileDescriptors } from '@kvorum/protocol/file-descriptors.js';

const scalars = { 3: 'int64', 4: 'uint64', 8: 'bool', 9: 'string', 12: 'bytes', 13: 'uint32' } as const;
const scalarsByNumber: Partial<Record<number, (typeof scalars)[keyof typeof scalars]>> = scalars;
const LABEL_REPEATED = 3;

export type FieldType =
  | { readonly kind: (typeof scalars)[keyof typeof scalars] }
  | { readonly kind: 'enum'; readonly names: ReadonlyMap<number, string> }
  | MessageType;

export interface MessageType {
  readonly kind: 'message';
  /** By number, in the order of the .proto file. */
  readonly fields: ReadonlyMap<number, Field>;
}

export interface Field {
  readonly name: string;
  /** In camelCase. */
  readonly jsonName: string;
  readonly number: number;
  readonly isRepeated: boolean;
  /** Of the fields with the same number here, a message has at most one. */
  readonly oneof: number | undefined;
  readonly type: FieldType;
}

export interface MethodSchema {
  readonly request: MessageType;
  readonly response: MessageType;
}

/** The methods of etcd's services, by their paths. */
export function readSchema(): ReadonlyMap<string, MethodSchema> {
  const files = fileDescriptors
    .filter(({ name }) => name.startsWith('etcd/'))
    .map(({ base64 }) => new Descriptor(Buffer.from(base64, 'base64')));
  const declared = new Map(files.flatMap((file) => [...declarations(file, `.${file.text(2)}`, 4)]));
  const types = new Map<string, FieldType>();
  const typeOf = (name: string): FieldType => {
    const known = types.get(name);
    if (known !== undefined) return known;
    const { descriptor, isEnum } = declared.get(name) ?? {};
    assert(descriptor !== undefined, `no descriptor of the type "${name}"`);
    const members = descriptor.children(2);
    if (isEnum === true)
      return { kind: 'enum', names: new Map(members.map((value) => [value.number(2) ?? 0, value.text(1)])) };
    // Known before its fields are read, because a transaction contains transactions.
    const message = { kind: 'message', fields: new Map<number, Field>() } as const;
    types.set(name, message);
    for (const field of members.map((member) => fieldOf(member, typeOf))) message.fields.set(field.number, field);
    return message;
  };
  const methods = new Map<string, MethodSchema>();
  for (const file of files)
    for (const service of file.children(6))
      for (const method of service.children(2)) {
        const [request, response] = [typeOf(method.text(2)), typeOf(method.text(3))];
        assert(request.kind === 'message' && response.kind === 'message', 'methods take and return messages');
        methods.set(`/${file.text(2)}.${service.text(1)}/${method.text(1)}`, { request, response });
      }
  return methods;
}

/** @param messagesAt the field with the messages of a file or a message; the next one has the enums */
function* declarations(
  parent: Descriptor,
  scope: string,
  messagesAt: number,
): Generator<[string, { descriptor: Descriptor; isEnum: boolean }]> {
  for (const descriptor of parent.children(messagesAt + 1))
    yield [`${scope}.${descriptor.text(1)}`, { descriptor, isEnum: true }];
  for (const descriptor of parent.children(messagesAt)) {
    const name = `${scope}.${descriptor.text(1)}`;
    yield [name, { descriptor, isEnum: false }];
    yield* declarations(descriptor, name, 3);
  }
}

function fieldOf(field: Descriptor, typeOf: (name: string) => FieldType): Field {
  const kind = scalarsByNumber[field.number(5) ?? 0];
  return {
    name: field.text(1),
    jsonName: field.text(10),
    number: field.number(3) ?? 0,
    isRepeated: field.number(4) === LABEL_REPEATED,
    oneof: field.number(9),
    type: kind === undefined ? typeOf(field.text(6)) : { kind },
  };
}

/** Any message of descriptor.proto. */
class Descriptor {
  readonly #numbers = new Map<number, number>();
  readonly #parts: { readonly field: number; readonly bytes: Uint8Array }[] = [];

  constructor(bytes: Uint8Array) {
    for (const reader = new ProtoReader(bytes); reader.at < reader.end;) {
      const tag = reader.tag();
      if (tag % 8 === 0) this.#numbers.set(tag >>> 3, reader.int32());
      else this.#parts.push({ field: tag >>> 3, bytes: reader.bytes() });
    }
  }

  number(field: number): number | undefined {
    return this.#numbers.get(field);
  }

  text(field: number): string {
    return new TextDecoder().decode(this.#parts.find((part) => part.field === field)?.bytes);
  }

  children(field: number): readonly Descriptor[] {
    return this.#parts.filter((part) => part.field === field).map(({ bytes }) => new Descriptor(bytes));
  }
}
