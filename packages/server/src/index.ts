/** The server for the command and the tests. Programs get a node with the methods of a client, from `embedded/index.ts`. */
export * from './public.js';
export type { Server } from './node/server.js';
export { type StartOptions, startServer } from './node/start.js';
