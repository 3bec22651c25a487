// The first code that runs in the executable. Node.js mounts the archive as the folder of this file.
const lib = `${import.meta.dirname}/lib`;
const [first = ''] = process.argv.slice(2);
const read = (name) => process.getBuiltinModule('node:fs').readFileSync(`${import.meta.dirname}/${name}`, 'utf8');

if (['--version', '-v', 'version'].includes(first)) {
  const runtime = `Node.js ${process.versions.node}, ${process.platform}-${process.arch}`;
  console.log(`${JSON.parse(read('package.json')).version} (${runtime}; --licenses lists the libraries)`);
} else if (first === '--licenses') {
  console.log(read('licenses.txt'));
} else if ([`${lib}/main.js`, `${lib}/read-store-process.js`].includes(first)) {
  // The demo and the check of a store start `process.execPath` with a script, as if it were `node`.
  process.argv.splice(1, 1);
  await import(first);
} else {
  await import(`${lib}/bin.js`);
}
