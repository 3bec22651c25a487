/**
 * `node:http`, without an `import`. That would read every export, and the getter of `WebSocket` loads undici and HTTP/2,
 * which a node does not use. They would cost every start time and memory.
 */
export const nodeHttp = process.getBuiltinModule('node:http');
