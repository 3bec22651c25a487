// The list of generated files and their content.
import { join } from 'node:path';
import { codecText } from './codecs.mjs';
import { descriptorOf, descriptorText, ownDescriptorOf } from './descriptors.mjs';
import { parseAll } from './schema.mjs';

/** `[path, text]` of every generated file in the folder `packages`. */
export function generated(packages) {
  return [...ofProtocol(join(packages, 'protocol')), ofGrpc(join(packages, 'grpc'))];
}

/** The server describes its own services, so that tools can list and call them, too. */
function ofGrpc(folder) {
  const [health, reflection] = parseAll(join(folder, 'proto')).files;
  const text = descriptorText([
    ownDescriptorOf(health),
    ownDescriptorOf(reflection),
    ownDescriptorOf(reflection, 'v1alpha'),
  ]);
  return [join(folder, 'src', 'server', 'own-descriptors.ts'), text];
}

function ofProtocol(folder) {
  const { files } = parseAll(join(folder, 'proto'));
  const tests = parseAll(join(folder, 'testdata', 'proto')).files;
  return [
    ...files.map((file) => [join(folder, 'src', file.name.replace('.proto', '.ts')), codecText(file, '')]),
    ...tests.map((file) => [
      join(folder, 'src', 'testing', file.name.replace('.proto', '.ts')),
      codecText(file, '../'),
    ]),
    [join(folder, 'src', 'file-descriptors.ts'), descriptorText(files.map(descriptorOf))],
  ];
}
