// Settings that all processes share, and that change while they run.
// `node main.mjs [address of a node]`
import { connect } from 'kvorum/client';

const kv = await connect(process.argv[2]);
const config = await kv.config('shop/', { currency: 'EUR', maxItems: 10 });

console.log(`up to ${config.values.maxItems} items, in ${config.values.currency}`);
config.onChange(({ name, value }) => console.log(`${name} is now ${value}`));
