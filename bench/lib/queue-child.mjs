/** A worker process of kvorum or BullMQ whose jobs do nothing. It answers each message of `../queue.mjs`. */
const { system, address, client } = JSON.parse(process.argv[2]);
const start = await (system === 'BullMQ' ? bullWorkers() : kvorumWorkers());
let runs = 0;
let stop;

process.on('message', async (message) => {
  if (message === 'stop') await stop();
  else {
    runs = 0;
    stop = start(message, async (value) => {
      runs += 1;
      if (value.isLast) process.send('last');
    });
  }
  process.send({ runs });
});
process.once('disconnect', () => process.exit());
process.send('ready');

async function kvorumWorkers() {
  const { connect } = await import(client);
  const kv = await connect(address);
  return ({ name, concurrency }, run) => {
    const stopping = new AbortController();
    const working = kv.queue(name).work(({ value }) => run(value), { concurrency, signal: stopping.signal });
    return () => {
      stopping.abort();
      return working;
    };
  };
}

async function bullWorkers() {
  const { Worker } = await import('bullmq');
  return ({ name, concurrency }, run) => {
    const worker = new Worker(name, ({ data }) => run(data), { connection: address, concurrency });
    return () => worker.close();
  };
}
