// Generates the .proto files as serialized google.protobuf.FileDescriptorProto, for server reflection. protobufjs can't
// do this: it combines the files of a package into one and leaves type names relative, which other libraries refuse.
import { createRequire } from 'node:module';
import protobuf from 'protobufjs';
import { enumsIn } from './schema.mjs';

const { FileDescriptorProto } = createRequire(import.meta.url)('protobufjs/ext/descriptor');
const TYPES = { int64: 3, uint64: 4, int32: 5, fixed64: 6, bool: 8, string: 9, bytes: 12, uint32: 13 };
const TYPE_MESSAGE = 11;
const TYPE_ENUM = 14;
const JS_TYPES = { JS_STRING: 1, JS_NUMBER: 2 };
const LINE_CHARS = 110;

/** The TypeScript file with the descriptors of all .proto files. */
export function descriptorText(descriptors) {
  const rows = descriptors.map((bytes) => {
    const { name } = FileDescriptorProto.decode(bytes);
    const text = Buffer.from(bytes).toString('base64');
    const lines = text.match(new RegExp(`.{1,${LINE_CHARS}}`, 'g')) ?? [];
    return `  {\n    name: '${name}',\n    base64: [\n${lines.map((line) => `      '${line}',\n`).join('')}    ].join(''),\n  },\n`;
  });
  return `// Generated from the .proto files by \`npm run protos\`: edit those files, not this one.

/** One .proto file, for server reflection. */
export interface FileDescriptor {
  readonly name: string;
  /** A serialized \`google.protobuf.FileDescriptorProto\`. */
  readonly base64: string;
}

/** All .proto files of this package. */
export const fileDescriptors: readonly FileDescriptor[] = [
${rows.join('')}];
`;
}

/** The serialized descriptor of a file. */
export function descriptorOf(file) {
  const imports = new Set(file.used.map((object) => file.fileOf(object)).filter((name) => name !== file.name));
  const message = {
    name: file.name,
    package: file.package,
    dependency: [...imports].sort(),
    messageType: file.messages.map(messageOf),
    enumType: file.enums.map(enumOf),
    service: file.services.map((service) => ({ name: service.name, method: service.methodsArray.map(methodOf) })),
    syntax: 'proto3',
  };
  return FileDescriptorProto.encode(FileDescriptorProto.create(message)).finish();
}

/**
 * The serialized descriptor of one of gRPC's own files, with `version` in place of `v1`. It has no JSON names, because
 * clients that use protobufjs would then see other names of fields.
 */
export function ownDescriptorOf(file, version = 'v1') {
  const withoutJsonNames = (key, value) => (key === 'jsonName' ? undefined : value);
  const decoded = FileDescriptorProto.decode(descriptorOf(file));
  const text = JSON.stringify(decoded, withoutJsonNames).replaceAll(/\bv1\b/g, version);
  return FileDescriptorProto.encode(FileDescriptorProto.fromObject(JSON.parse(text))).finish();
}

function messageOf(type) {
  const fields = type.fieldsArray.map((field) => {
    const isEnum = field.resolvedType instanceof protobuf.Enum;
    const jstype = JS_TYPES[field.getOption('jstype')];
    return {
      name: field.name,
      number: field.id,
      label: field.repeated ? 3 : 1,
      type: TYPES[field.type] ?? (isEnum ? TYPE_ENUM : TYPE_MESSAGE),
      jsonName: field.name.replace(/_(\w)/g, (_, letter) => letter.toUpperCase()),
      ...(field.resolvedType ? { typeName: field.resolvedType.fullName } : {}),
      ...(field.partOf ? { oneofIndex: type.oneofsArray.indexOf(field.partOf) } : {}),
      ...(jstype === undefined ? {} : { options: { jstype } }),
    };
  });
  const oneofDecl = type.oneofsArray.map(({ name }) => ({ name }));
  return { name: type.name, field: fields, enumType: enumsIn(type).map(enumOf), oneofDecl };
}

function enumOf(type) {
  return { name: type.name, value: Object.entries(type.values).map(([name, number]) => ({ name, number })) };
}

function methodOf(method) {
  return {
    name: method.name,
    inputType: method.resolvedRequestType.fullName,
    outputType: method.resolvedResponseType.fullName,
    ...(method.requestStream ? { clientStreaming: true } : {}),
    ...(method.responseStream ? { serverStreaming: true } : {}),
  };
}
