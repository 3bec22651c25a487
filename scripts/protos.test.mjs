import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import protobuf from 'protobufjs';
import { descriptorOf } from './lib/protos/descriptors.mjs';
import { camelCase, parseAll } from './lib/protos/schema.mjs';
import { root } from './lib/root.mjs';

const { FileDescriptorProto, FileDescriptorSet } = createRequire(import.meta.url)('protobufjs/ext/descriptor');
const { files } = parseAll(join(root, 'packages', 'protocol', 'proto'));

test('the committed codecs and descriptors match the .proto files', () => {
  const output = execFileSync(process.execPath, ['scripts/protos.mjs', '--check'], { cwd: root, encoding: 'utf8' });
  assert.equal(output.trim(), 'all generated files are up to date');
});

test('descriptors have the full names of all files, types and methods, as other libraries need', () => {
  const decoded = files.map((file) => FileDescriptorProto.toObject(FileDescriptorProto.decode(descriptorOf(file))));
  const names = new Set(decoded.map(({ name }) => name));
  const types = new Set(
    decoded.flatMap((file) =>
      [...(file.messageType ?? []), ...(file.enumType ?? [])].flatMap(({ name, enumType = [] }) => [
        `.${file.package}.${name}`,
        ...enumType.map((inner) => `.${file.package}.${name}.${inner.name}`),
      ]),
    ),
  );
  for (const file of decoded) {
    for (const each of file.dependency ?? []) assert.ok(names.has(each), each);
    for (const { field = [] } of file.messageType ?? []) {
      for (const { typeName } of field) assert.ok(typeName === undefined || types.has(typeName), typeName);
    }
    for (const { method = [] } of file.service ?? []) {
      for (const { inputType, outputType } of method) assert.ok(types.has(inputType) && types.has(outputType));
    }
  }
});

test('protobufjs reads the same messages from the descriptors as from the files', () => {
  const set = { file: files.map((file) => FileDescriptorProto.decode(descriptorOf(file))) };
  const read = protobuf.Root.fromDescriptor(FileDescriptorSet.create(set));
  read.resolveAll();
  for (const type of files.flatMap(({ messages }) => messages)) {
    const again = read.lookupType(type.fullName);
    // protobufjs uses the JavaScript names of fields.
    const shape = (each) =>
      each.fieldsArray.map((field) => [
        camelCase(field.name),
        field.id,
        field.repeated,
        field.resolvedType?.fullName ?? field.type,
      ]);
    assert.deepEqual(shape(again), shape(type));
    assert.deepEqual(
      again.oneofsArray.map(({ name, oneof }) => [name, oneof.map(camelCase)]),
      type.oneofsArray.map(({ name, oneof }) => [name, oneof.map(camelCase)]),
    );
  }
});
