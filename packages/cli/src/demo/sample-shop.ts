/** The sample data of a demo: what a small shop would keep, with a queue that has dead letters. */
import type { Kv } from '@kvorum/client';

const products = { espresso: 2.4, cappuccino: 3.6, croissant: 2.1, 'green-tea': 2.9, 'lemon-cake': 3.8 };
const customers = ['ann', 'bob', 'chen', 'dana', 'emil'];

export async function fillShop(kv: Kv, signal: AbortSignal): Promise<void> {
  const entries = Object.entries(products).flatMap(([name, price], at) => [
    [`products/${name}`, JSON.stringify({ name, price, currency: 'EUR', isOnSale: at % 2 === 0 })] as const,
    [`stock/${name}`, String(12 + 7 * at)] as const,
  ]);
  const settings = {
    'config/banner': 'Free delivery from 20 €',
    'config/features': JSON.stringify({ newCheckout: true, rolloutPercent: 25, regions: ['eu', 'us'] }),
  };
  await kv.setMany([...entries, ...Object.entries(settings)], { signal });
  const sessions = customers.map((user) => [`sessions/${user}`, JSON.stringify({ user, cart: ['espresso'] })] as const);
  await kv.setMany(sessions, { ttl: '12h', signal });
  const emails = kv.queue('emails');
  await emails.addMany(customers.map((user) => ({ to: `${user}@example.com`, template: 'receipt' })));
  for (const error of ['the mailbox is full', 'the mail server did not answer']) {
    await (await emails.take({ signal }))?.bury(error);
  }
}
